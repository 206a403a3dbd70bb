import { type LogIndex, RaftError } from "@quorate/core";
import type { Companion, CompanionHost, ReplicaStatus, StateMachine } from "@quorate/runtime";
import type { KvAnswer, KvQuery, RawStore, StoreMember } from "@quorate/store";
import { Violation } from "../../../src/checking/checker.ts";
import { Deadline } from "../../../src/whole/checkers/settlement.ts";
import type { SkewedClock } from "../../../src/whole/ports/skewed-clock.ts";
import type { Life } from "../../../src/whole/ports/timeline.ts";
import { checkRules } from "../../../src/whole/store/checkers/access.ts";
import { textOf } from "../../../src/whole/store/checkers/call.ts";
import { checkStatus, verifyInTurn } from "../../../src/whole/store/checkers/status.ts";
import { CheckedStore } from "../../../src/whole/store/clients/checked-store.ts";
import {
  type Call,
  type CallPath,
  storeRefusalDefect,
} from "../../../src/whole/store/clients/connection.ts";
import { observedMachine } from "../../../src/whole/store/observed-machine.ts";
import type { Group } from "./checkers/origins.ts";
import type { PlatformContext } from "./context.ts";
import type { Server } from "./relay.ts";
import type { EventLoop } from "./thread/event-loop.ts";

/** The timeout of a call that names none, in milliseconds. The platform keeps the library's default. */
const callTimeoutMs = 5000;

/** How much longer a call may take if the member's thread stalls: its link gives up after 10 to 11 s. */
const silenceMsMax = 11_000;

/** The application's side of a member that has a thread of its own. */
interface RemoteSide {
  readonly loop: EventLoop;
  readonly member: StoreMember;
}

/** What a checked member needs of its process. */
export interface MemberOwner {
  readonly name: string;
  readonly life: Life;
  readonly clock: SkewedClock;
  /** The group of the process's latest replica. */
  readonly group: Group;
  readonly endings: Set<() => void>;
}

/**
 * Connects a member of the store to the checkers that also watch the other worlds: those of a
 * replica's statuses, of the state after each entry, and of the answer to each call.
 */
export class CheckedMember implements Server {
  readonly name: string;
  readonly life: Life;
  readonly endings: Set<() => void>;
  readonly #world: PlatformContext;
  readonly #owner: MemberOwner;
  readonly #member: StoreMember;
  readonly #rawHere: () => RawStore;
  /** Undefined until the first replica has started. */
  #companionHost: CompanionHost<KvQuery, KvAnswer> | undefined;
  /** The replica whose status was checked last, and the parts of that status which are cheap to read. */
  #seen: { readonly group: Group; readonly id: number; readonly summary: string } | undefined;

  constructor(world: PlatformContext, owner: MemberOwner, member: StoreMember) {
    this.name = owner.name;
    this.life = owner.life;
    this.endings = owner.endings;
    this.#world = world;
    this.#owner = owner;
    this.#member = member;
    this.#rawHere = this.#checkedCalls(undefined);
  }

  get raw(): RawStore {
    return this.#rawHere();
  }

  /** The member as its application calls it over a link. The checkers see answers that have crossed. */
  over(remote: RemoteSide): Server {
    const raw = this.#checkedCalls(remote);
    return {
      name: this.name,
      life: remote.loop.life,
      endings: this.endings,
      get raw() {
        return raw();
      },
      close: () => remote.member.close(),
    };
  }

  close(): Promise<void> {
    return this.#member.close();
  }

  /** Wraps `companion`, in order to see the replica from its start, before the store is open. */
  companion(companion: Companion<KvQuery, KvAnswer>): Companion<KvQuery, KvAnswer> {
    const start = (host: CompanionHost<KvQuery, KvAnswer>): void => {
      this.#companionHost = host;
      companion.start(host);
    };
    return { ...companion, start };
  }

  /** Wraps `machine`, so that the model gets each entry first, and the member is then compared with it. */
  stateMachine(machine: StateMachine<KvQuery, KvAnswer>): StateMachine<KvQuery, KvAnswer> {
    const world = this.#world;
    return observedMachine(machine, (entries) => {
      const { group } = this.#owner;
      world.check(() => {
        for (const { command } of entries.flatMap((entry) => world.checkers.take(group, entry))) {
          world.tell(() => `applied: ${textOf(command)}`);
          if (command.kind === "expire") world.count("store-expire");
          if (command.kind === "expire-keys") world.count("store-expire-keys");
        }
      });
      return (index) => world.check(() => this.#compare(group, index));
    });
  }

  /**
   * Shows the status of the replica to the checkers of its group. A whole status is costly, so with
   * `"if-changed"` it is made only for a new role, term or configuration. Returns the status that was shown.
   */
  checkReplica(when: "always" | "if-changed"): ReplicaStatus | undefined {
    if (this.#companionHost === undefined) return undefined;
    const { node, replica } = this.#companionHost;
    const { group } = this.#owner;
    const seen = this.#seen;
    const summary = `${node.role} ${node.term} ${node.confIndex}`;
    const isSame = seen?.group === group && seen.id === node.id;
    if (isSame && seen.summary === summary && when === "if-changed") return undefined;
    const status = replica.status();
    // An instance opens the log of its next group while it still shows the replica of the last one.
    if (status.forming !== undefined && status.origin?.id !== group.origin) return undefined;
    this.#seen = { group, id: node.id, summary };
    this.#world.check(() =>
      isSame ? group.replicas.stepped(status) : group.replicas.started(status),
    );
    if (status.role === "leader") group.expiry.led(this.#owner.name, status.term);
    return status;
  }

  /** Returns a function that gives the calls behind the checkers of the member's current group. */
  #checkedCalls(remote: RemoteSide | undefined): () => RawStore {
    const stores = new Map<Group, RawStore>();
    return () => {
      const { group } = this.#owner;
      const store =
        stores.get(group) ??
        new CheckedStore(group, this.#member, new PathInGroup(this.#world, this.#owner, remote));
      stores.set(group, store);
      return store;
    };
  }

  /** I18: a member that has applied the entries up to `index` has the figures and rules of the model. */
  #compare(group: Group, index: LogIndex): void {
    const { machine } = this.#member;
    if (machine.view === undefined) return;
    const state = group.reference.stateAt(index);
    // The member's own status stands still while an instance joins anew, so the machine is asked.
    checkStatus(this.life.node, { format: { used: machine.format }, ...machine.figures() }, state);
    checkRules(this.life.node, machine.admin.access, state.rules);
    verifyInTurn(this.life.node, machine, index);
  }
}

/**
 * Makes calls within the process, and checks them against the group that the process is in now. An
 * answer that comes after it has joined another group is checked only for its time and its error.
 */
class PathInGroup implements CallPath {
  readonly remote: StoreMember | undefined;
  readonly #world: PlatformContext;
  readonly #owner: MemberOwner;
  /** The thread on which the calls are made. */
  readonly #caller: Thread;
  readonly #group: Group;

  constructor(world: PlatformContext, owner: MemberOwner, remote: RemoteSide | undefined) {
    this.remote = remote?.member;
    this.#world = world;
    this.#owner = owner;
    this.#caller = remote?.loop ?? owner;
    this.#group = owner.group;
  }

  call<T>(call: Call<T>): Promise<T> {
    const { name } = this.#owner;
    const { life } = this.#caller;
    const { reference } = this.#group;
    const called = { place: reference.steps.length, ...reference.now() };
    const lateness = this.#time(call);
    const check = (told: T | RaftError): void => {
      const defect = lateness() ?? storeRefusalDefect(told);
      if (defect !== undefined) {
        this.#world.tell(() => `${name} has asked ${textOf(call.what)}, and gets ${textOf(told)}`);
        throw defect;
      }
      if (this.#owner.group === this.#group) call.check(told, called);
    };
    const checkError = (error: unknown): void => {
      if (error instanceof RaftError) return check(error);
      throw new Violation("contract", `${textOf(call.what)} is rejected with ${String(error)}`);
    };
    const answer = call.make();
    void answer.then(
      (told) => life.isAlive && this.#world.check(() => check(told)),
      (error: unknown) => life.isAlive && this.#world.check(() => checkError(error)),
    );
    return answer;
  }

  afterAnswers(check: () => void): void {
    const isDue = (): boolean => this.#caller.life.isAlive && this.#owner.group === this.#group;
    void Promise.resolve().then(() => isDue() && this.#world.check(check));
  }

  /** Returns a function that gives the violation if a call which begins now has ended too late. */
  #time<T>(call: Call<T>): () => Violation | undefined {
    const { timeoutMs = callTimeoutMs } = call.options;
    const { clock } = this.#caller;
    const usual = new Deadline(clock, timeoutMs, call);
    const stalled = new Deadline(clock, timeoutMs + silenceMsMax, call);
    const wasCallerBlocked = blockingOf(this.#caller);
    const wasMemberBlocked = blockingOf(this.#owner);
    // A write's time counts from the end of the event loop iteration that made it, which a blocked loop postpones.
    return () => (wasCallerBlocked() ? undefined : (wasMemberBlocked() ? stalled : usual).defect);
  }
}

type Thread = Pick<EventLoop, "life" | "clock">;

/** Returns a function that tells whether the thread has been blocked since this call. */
function blockingOf({ life, clock }: Thread): () => boolean {
  const since = clock.now();
  return () => life.isPaused || clock.overdueMs(since) < clock.now() - since;
}
