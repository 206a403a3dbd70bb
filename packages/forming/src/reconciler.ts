import { assert, ignoreError, messageOf, type NodeId, RaftError } from "@quorate/core";
import { isPassingDiskError } from "@quorate/wal";
import { accept, begin, explained, lossOf, propose, seekerOf } from "./founding.ts";
import { admit, giveUp, join } from "./joining.ts";
import type { Member } from "./member.ts";
import { decodeQuestion, encodeMessage, type Question } from "./messages.ts";
import type { InstanceParts } from "./parts.ts";
import { checkLog, Return, verdictOn } from "./return.ts";
import { times } from "./rules/limits.ts";
import { stepOfMember } from "./rules/member.ts";
import { mayTakeFreeLog, poolStepOfMember } from "./rules/pool.ts";
import { stepOfSeeker } from "./rules/seeker.ts";
import { mismatchOf } from "./rules/service.ts";
import { areStrangers, hasReplaced } from "./rules/claim-history.ts";
import {
  type Announcement,
  announcementsIn,
  type Join,
  otherIn,
  type Wait,
  waitFor,
} from "./rules/view.ts";
import { noteProbes, routineWaitOf } from "./routine.ts";
import { resume, takeOver } from "./takeover.ts";

/**
 * How often an instance polls, in milliseconds: while it waits, once it is settled or has waited for
 * `longWaitMs`, and when it probes as a leader.
 */
const eagerMs = 250;
const calmMs = 1000;
const leaderMs = 2000;
const longWaitMs = 30_000;
/** How long a leader may take to admit an instance at the first attempt, in milliseconds. */
const joinMs = 5000;
/** How long a transient error of the disk holds back the next attempt, and may last without a warning. */
const diskWaitMs = 5000;

/** What a reconciler needs of its instance. */
export interface ReconcilerDeps {
  /** The disk has failed for good while a question was being answered. */
  onBroken(error: unknown): void;
  /** Whether the instance has ever served. */
  isReady(): boolean;
}

/**
 * Carries out the steps that the rules decide for one instance, and answers the questions of the others.
 * Only one step or answer changes the folder at a time. Which rules apply depends on what the instance has:
 *
 * - **no log** (`#seek`): the instance joins or founds a group, and then has a replica.
 * - **a log but no replica** (`#return`), as after a restart: it opens the log, or joins a group that has
 *   continued its own. Either way it then has a replica.
 * - **a replica** (`#stay`): it stays in its group, replaces the replica in order to join anew or to
 *   continue the group, or discards an empty log and then has none.
 */
export class Reconciler<Query, Reply> {
  /** The origin of another group that is in sight, if there is one. */
  otherOrigin: string | undefined;
  readonly #parts: InstanceParts<Query, Reply>;
  readonly #deps: ReconcilerDeps;
  /** The step or answer that currently has the right to change the folder. */
  #work: Promise<unknown> | undefined;
  /** Whether `#work` is an attempt to join or to found a group, which waits for other instances. */
  #isAttempting = false;
  /** Why the last attempt to join or to found a group failed, and until when the next one is held back. */
  #setback: { readonly wait: Wait; readonly until: number } | undefined;
  #waitingSince: number;
  #joinMs = joinMs;
  /** What the instance has found out about a log that it has yet to open. */
  #returning: Return<Query, Reply> | undefined;
  /** Whether a transient error of the disk has interrupted a change of the folder. */
  #isInterrupted = false;
  /** Whether the pool was given the folder, and has not returned one. */
  #lacksFolder = false;

  constructor(parts: InstanceParts<Query, Reply>, deps: ReconcilerDeps) {
    this.#parts = parts;
    this.#deps = deps;
    this.#waitingSince = parts.options.clock.now();
  }

  /** Takes a step if one is due. Resolves with how long the next call can wait, in milliseconds. */
  async next(): Promise<number> {
    const { options, replicas, folder, prober, notices, backups } = this.#parts;
    const [{ member }, { state }, now] = [replicas, folder, options.clock.now()];
    const isSettled = member?.isInTouch === true;
    if (isSettled) this.#waitingSince = now;
    const pauseMs = isSettled || now - this.#waitingSince > longWaitMs ? calmMs : eagerMs;
    if (this.#work !== undefined || member?.contact === "admitted") return eagerMs;
    this.#poll(member, pauseMs);
    if (!prober.hasDiscovered) return pauseMs;
    for (const { watch } of isSettled ? [] : announcementsIn(prober.view())) {
      if (watch !== undefined) backups?.watcher.learn(watch);
    }
    try {
      notices.onWait(await this.#step(member));
    } catch (error) {
      notices.onWait(this.#waitAfter(error));
    }
    await this.#remember();
    const hasChanged = replicas.member !== member || folder.state.kind !== state.kind;
    return hasChanged ? 0 : pauseMs;
  }

  /** Answers the question of another instance. Rejects with `malformed` or `unknown_message`. */
  async answer(bytes: Uint8Array): Promise<Uint8Array> {
    const { prober, own } = this.#parts;
    const question = decodeQuestion(bytes);
    // Before the first discovery, the announcement might give an address that nobody can reach.
    if (!prober.hasDiscovered) throw new RaftError("deadline_exceeded", "it is starting");
    if (mismatchOf(own.announcement, question.card) !== undefined) {
      return encodeMessage({ card: own.announcement });
    }
    if (!this.#mayBeStale(question.card)) prober.receive(question.card);
    const result = await this.#resultOf(question);
    if (!(result instanceof RaftError)) {
      return encodeMessage({ card: own.announcement, id: result });
    }
    return encodeMessage({
      card: own.announcement,
      refusal: { code: result.code, reason: result.reason },
    });
  }

  /** Resolves once nothing is changing the folder. */
  async idle(): Promise<void> {
    await this.#work?.catch(ignoreError);
  }

  /**
   * Sends the probes that are due. A follower in touch with its leader probes nobody. A leader probes the
   * candidates that are not connected members.
   */
  #poll(member: Member<Query, Reply> | undefined, everyMs: number): void {
    const { prober, folder } = this.#parts;
    if (member?.isInTouch !== true) {
      const founders = folder.state.kind === "accepted" ? folder.state.founding.founders : [];
      const knownAddresses = folder.hasLog
        ? this.#returning?.voters
        : founders.map(({ address }) => address);
      const also = member?.network.addresses ?? knownAddresses ?? [];
      prober.poll({ also, except: [], everyMs, isGradual: !folder.hasLog });
    } else if (member.isLeader) {
      const except = member.connected.flatMap((id) => member.network.addressOf(id) ?? []);
      prober.poll({ also: [], except, everyMs: leaderMs });
    }
  }

  /** Writes down the member's surroundings if they have changed, for its next start. */
  async #remember(): Promise<void> {
    const { folder, replicas, policy } = this.#parts;
    const isRunning = replicas.member !== undefined && policy.kind !== "folders";
    if (isRunning && folder.state.kind === "member") await replicas.amend(folder, folder.state);
  }

  #step(member: Member<Query, Reply> | undefined): Promise<Wait | undefined> {
    if (member !== undefined) return this.#stay(member);
    if (this.#isInterrupted) return this.#exclusively(() => this.#startOver());
    return this.#parts.folder.hasLog ? this.#return() : this.#seek();
  }

  /**
   * Returns the wait that follows a transient error of the disk, and throws any other error. Until the instance
   * is ready, it throws those too, since the directory may be one that the instance cannot use at all.
   */
  #waitAfter(error: unknown): Wait {
    if (!isPassingDiskError(error) || !this.#deps.isReady() || this.#lacksFolder) throw error;
    const { options, replicas } = this.#parts;
    const reason = `this instance tries again after an error of its disk: ${error.reason}`;
    const wait = waitFor("disk", diskWaitMs, reason);
    this.#isInterrupted ||= replicas.member === undefined;
    // Each attempt to join that fails after the leader's answer wastes an id.
    this.#setback = { wait, until: options.clock.now() + diskWaitMs };
    return wait;
  }

  /** Goes on from what the folder holds, as a new process would after a crash at the interrupted step. */
  async #startOver(): Promise<undefined> {
    const { folder, prober, own, backups } = this.#parts;
    await folder.reload();
    this.#isInterrupted = false;
    this.#returning = undefined;
    backups?.watcher.forget();
    prober.clear();
    own.renew();
    return undefined;
  }

  async #seek(): Promise<Wait | undefined> {
    const parts = this.#parts;
    const { pool } = parts.options;
    if (pool !== undefined && mayTakeFreeLog(parts.prober.view()) && (await pool.hasFreeLog())) {
      return this.#work === undefined ? this.#exchange() : undefined;
    }
    // An answer may have begun to change the folder meanwhile.
    if (this.#work !== undefined) return undefined;
    const step = stepOfSeeker(seekerOf(parts), parts.prober.view());
    if (step.kind === "wait") return explained(parts, step);
    if (step.kind === "join") return this.#join(step);
    if (step.kind === "take-over") return this.#attempt(() => takeOver(parts, step));
    assert(step.kind !== "promise", "a claim names only members");
    if (step.kind === "propose") return this.#attempt(() => propose(parts, step.founders));
    await this.#exclusively(() =>
      step.kind === "begin" ? begin(parts, step.founding) : parts.folder.set({ kind: "empty" }),
    );
    return undefined;
  }

  async #stay(member: Member<Query, Reply>): Promise<Wait | undefined> {
    const { options, folder, replicas, notices, prober, own } = this.#parts;
    member.count();
    const view = prober.view();
    if (member.isInTouch && !member.isLeader) prober.clear();
    this.otherOrigin = undefined;
    noteProbes(member, view);
    const usual = routineWaitOf(member);
    if (member.isInTouch && view.probes.length === 0) return usual;
    const { membership } = member;
    const { origin, id } = membership;
    const other = otherIn(view, origin)?.member;
    this.otherOrigin = other?.origin;
    if (other !== undefined) {
      // Survivors meet the group that has taken over from theirs. They warn when they give way to it.
      const isHarmless =
        member.isReplaced || (hasReplaced(membership, other) && other.leader === undefined);
      notices.emit(
        { kind: "met", origin, id, other: other.origin },
        { isHarmless, isStranger: areStrangers(membership, other) },
      );
    }
    const step =
      (options.pool && poolStepOfMember(membership, view)) ??
      stepOfMember({ ...own.announcement, member: membership }, lossOf(this.#parts), view);
    if (step.kind === "exchange") return this.#exchange();
    if (step.kind === "stay") return usual;
    // After a pause of its process, a leader lacks a receipt for its own report, but needs no election.
    if (step.kind === "wait") return step.cause === "electing" && member.isLeader ? usual : step;
    if (step.kind === "join") return this.#join(step);
    if (step.kind === "take-over") return this.#attempt(() => takeOver(this.#parts, step));
    if (step.kind === "promise") return this.#promise(member, step.round);
    await this.#exclusively(async () => {
      if (step.kind === "resign") return giveUp(this.#parts, membership, origin, "yielded");
      await replicas.replace();
      own.renew();
      return folder.set({ kind: "empty" });
    });
    return undefined;
  }

  /** Promises to confirm no leader, for the claim of `round` that the watcher has just shown. */
  async #promise(member: Member<Query, Reply>, round: number): Promise<Wait | undefined> {
    const { backups, options, prober, wake } = this.#parts;
    const watch = backups?.watcher.watch;
    assert(backups !== undefined && watch !== undefined, "the rules have seen a claim");
    const confirmedAt = await member.lease.right.promise(round);
    if (confirmedAt === undefined) {
      return waitFor("claim", 0, "this instance cannot continue its group while its disk is full");
    }
    backups.watcher.learn({ ...watch, forMs: 0, promisedMs: options.clock.now() - confirmedAt });
    prober.hurry();
    wake();
    return undefined;
  }

  /** Gives the folder back to the pool, and goes on with whichever folder the pool returns. */
  #exchange(): Promise<undefined> {
    const { options, folder, replicas, prober, own, isRunning } = this.#parts;
    return this.#exclusively(async () => {
      replicas.member?.gate.onMoving();
      if (replicas.member !== undefined) await replicas.replace();
      this.#lacksFolder = true;
      const choice = await options.pool?.exchange(isRunning);
      this.#lacksFolder = false;
      if (!isRunning()) return undefined;
      await folder.reload();
      prober.clear();
      own.renew();
      await (folder.hasLog ? resume(this.#parts, {}, choice) : folder.set({ kind: "empty" }));
      return undefined;
    });
  }

  async #return(): Promise<Wait | undefined> {
    const returning = (this.#returning ??= new Return(this.#parts));
    const step = await returning.next();
    // An answer may have begun to change the folder meanwhile.
    if (this.#work !== undefined) return undefined;
    if (step.kind === "wait") return step;
    if (step.kind === "stay") {
      return this.#exclusively(() => resume(this.#parts)).then(() => undefined);
    }
    const wait = await (step.isCheck === true
      ? this.#exclusively(() => checkLog(this.#parts, step))
      : this.#join(step));
    if (wait === undefined && !returning.isConfirmed) {
      returning.isConfirmed = true;
      this.#parts.wake();
    }
    return wait;
  }

  /**
   * Whether an announcement is from the proposer of the accepted founding, and may predate the proposal.
   * Questions can overtake one another, so only the answer to a probe shows that the proposer has given up.
   */
  #mayBeStale({ token, accepted, member }: Announcement): boolean {
    const [proposer] = seekerOf(this.#parts).accepted?.founders ?? [];
    return token === proposer?.token && accepted === undefined && member === undefined;
  }

  async #resultOf(question: Question): Promise<NodeId | RaftError | undefined> {
    const parts = this.#parts;
    if (question.kind === "look") return undefined;
    if (question.kind === "check") return verdictOn(parts, question);
    if (question.kind === "join") return admit(parts, question);
    // Local work, such as withdrawing from the last proposal, ends soon. An attempt of this instance is not
    // awaited, since it may itself be waiting for the asker. More work may begin during any wait.
    while (this.#work !== undefined && !this.#isAttempting) await this.idle();
    if (this.#work !== undefined || this.#isInterrupted || !parts.isRunning()) {
      return new RaftError("unavailable", "it is busy");
    }
    const objection = await this.#exclusively(() => accept(parts, question.founding))
      .catch((error: unknown) => this.#waitAfter(error).reason)
      .catch((error: unknown) => {
        this.#deps.onBroken(error);
        return messageOf(error);
      });
    return objection === undefined ? undefined : new RaftError("unavailable", objection);
  }

  /**
   * Tries to join. A leader that was too slow gets twice as long next time: each lost answer wastes an id.
   */
  #join(step: Join): Promise<Wait | undefined> {
    const { clock } = this.#parts.options;
    return this.#attempt(async () => {
      const beganAt = clock.now();
      const wait = await join(this.#parts, step, this.#joinMs);
      const tookMs = wait === undefined ? 0 : clock.now() - beganAt;
      this.#joinMs = Math.min(Math.max(joinMs, 2 * tookMs), times.answer);
      return wait;
    });
  }

  /** Runs `work` unless the last attempt has failed a moment ago. */
  async #attempt(work: () => Promise<Wait | undefined>): Promise<Wait | undefined> {
    const { clock, random } = this.#parts.options;
    if (this.#setback !== undefined && clock.now() < this.#setback.until) return this.#setback.wait;
    this.#isAttempting = true;
    const wait = await this.#exclusively(work).finally(() => (this.#isAttempting = false));
    const pauseMs = wait?.usualMs === 0 ? 2 * calmMs : eagerMs / 2 + (random.uint32() % eagerMs);
    this.#setback = wait && { wait, until: clock.now() + pauseMs };
    return wait;
  }

  #exclusively<Result>(work: () => Promise<Result>): Promise<Result> {
    assert(this.#work === undefined, "one thing happens at a time");
    const working = work().finally(() => (this.#work = undefined));
    this.#work = working;
    return working;
  }
}
