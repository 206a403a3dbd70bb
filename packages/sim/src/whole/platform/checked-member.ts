import { type LogIndex, RaftError } from "@quorate/core";
import type { Companion, CompanionHost, StateMachine } from "@quorate/runtime";
import type { KvAnswer, KvQuery, RawStore, StoreMember } from "@quorate/store";
import { Violation } from "../../checking/checker.ts";
import { Deadline } from "../checkers/settlement.ts";
import type { SkewedClock } from "../ports/skewed-clock.ts";
import type { Life } from "../ports/timeline.ts";
import { checkRules } from "../store/checkers/access.ts";
import { textOf } from "../store/checkers/call.ts";
import { checkStatus } from "../store/checkers/status.ts";
import { CheckedStore } from "../store/clients/checked-store.ts";
import { type Call, type CallPath, storeRefusalDefect } from "../store/clients/connection.ts";
import { observedMachine } from "../store/observed-machine.ts";
import type { Group } from "./checkers/origins.ts";
import type { PlatformContext } from "./context.ts";
import type { Server } from "./relay.ts";

/** The timeout of a call that names none, in milliseconds. The platform keeps the library's default. */
const callTimeoutMs = 5000;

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
  readonly life: Life;
  readonly endings: Set<() => void>;
  readonly #world: PlatformContext;
  readonly #owner: MemberOwner;
  readonly #member: StoreMember;
  readonly #stores = new Map<Group, RawStore>();
  /** Undefined until the first replica has started. */
  #companionHost: CompanionHost<KvQuery, KvAnswer> | undefined;
  /** The replica whose status was checked last, and the parts of that status which are cheap to read. */
  #seen: { readonly group: Group; readonly id: number; readonly summary: string } | undefined;

  constructor(world: PlatformContext, owner: MemberOwner, member: StoreMember) {
    this.life = owner.life;
    this.endings = owner.endings;
    this.#world = world;
    this.#owner = owner;
    this.#member = member;
  }

  get raw(): RawStore {
    const { group } = this.#owner;
    const store =
      this.#stores.get(group) ??
      new CheckedStore(group, this.#member, new PathInGroup(this.#world, this.#owner));
    this.#stores.set(group, store);
    return store;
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
        }
      });
      return (index) => world.check(() => this.#compare(group, index));
    });
  }

  /**
   * Shows the status of the replica to the checkers of its group. A whole status is costly, so with
   * `"if-changed"` it is made only for a new role, term or configuration.
   */
  checkReplica(when: "always" | "if-changed"): void {
    if (this.#companionHost === undefined) return;
    const { node, replica } = this.#companionHost;
    const { group } = this.#owner;
    const seen = this.#seen;
    const summary = `${node.role} ${node.term} ${node.confIndex}`;
    const isSame = seen?.group === group && seen.id === node.id;
    if (isSame && seen.summary === summary && when === "if-changed") return;
    const status = replica.status();
    // An instance opens the log of its next group while it still shows the replica of the last one.
    if (status.forming !== undefined && status.origin?.id !== group.origin) return;
    this.#seen = { group, id: node.id, summary };
    this.#world.check(() =>
      isSame ? group.replicas.stepped(status) : group.replicas.started(status),
    );
  }

  /** I18: a member that has applied the entries up to `index` has the figures and rules of the model. */
  #compare(group: Group, index: LogIndex): void {
    const { machine } = this.#member;
    if (machine.view === undefined) return;
    const state = group.reference.stateAt(index);
    // The member's own status stands still while an instance joins anew, so the machine is asked.
    checkStatus(this.life.node, { format: { used: machine.format }, ...machine.figures() }, state);
    checkRules(this.life.node, machine.admin.access, state.rules);
  }
}

/**
 * Makes calls within the process, and checks them against the group that the process is in now. An
 * answer that comes after it has joined another group is checked only for its time and its error.
 */
class PathInGroup implements CallPath {
  readonly #world: PlatformContext;
  readonly #owner: MemberOwner;
  readonly #group: Group;

  constructor(world: PlatformContext, owner: MemberOwner) {
    this.#world = world;
    this.#owner = owner;
    this.#group = owner.group;
  }

  call<T>(call: Call<T>): Promise<T> {
    const { name, life, clock } = this.#owner;
    const { reference } = this.#group;
    const called = { ...reference.now(), place: reference.steps.length };
    const deadline = new Deadline(clock, call.options.timeoutMs ?? callTimeoutMs);
    const calledAt = clock.now();
    const check = (told: T | RaftError): void => {
      // The time of a write counts from the end of its turn, which a blocked event loop postpones.
      const wasBlocked = life.isPaused || clock.overdueMs(calledAt) < clock.now() - calledAt;
      const defect = (wasBlocked ? undefined : deadline.defect) ?? storeRefusalDefect(told);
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
    const isDue = (): boolean => this.#owner.life.isAlive && this.#owner.group === this.#group;
    void Promise.resolve().then(() => isDue() && this.#world.check(check));
  }
}
