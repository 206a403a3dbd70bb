import { assert, ignoreError, RaftError } from "@quorate/core";
import { openMemberFolder } from "@quorate/node";
import {
  type CallOptions,
  type ChangeOptions,
  ForwardingReplica,
  type GivenMachine,
  inBackground,
  innerOf,
  runsInBackground,
  isPromiseLike,
  type MadeMachine,
  makeMachine,
  MembersCalls,
  type ReadOptions,
  type Replica,
  type ReplicaMembers,
  setInner,
  type Simulated,
  type DurableSnapshots,
  type StateMachine,
} from "@quorate/runtime";
import { type ProcessPlan, TestProcess } from "./process.ts";

type AnyReplica = Replica<unknown, unknown>;

/** What a process with a program's own state machine needs of its group. */
export interface MachinePlan {
  readonly stateMachine: GivenMachine<unknown, unknown>;
  /** The real directory of the instance, which is created on demand. */
  directory(): Promise<string>;
  /** Lets the time pass for as long as `call` needs it. */
  attend<T>(process: TestProcess, call: Promise<T>): Promise<T>;
  /** Stops the time for `work`, which waits for real files. */
  holdTime(process: TestProcess, work: PromiseLike<unknown>): void;
}

/** One run of an instance with a program's own state machine: what `startReplica` makes, on ports in memory. */
export class ReplicaProcess extends TestProcess {
  hasEnded = false;
  readonly #machinePlan: MachinePlan;
  #opened:
    | { readonly replica: AnyReplica; readonly made: MadeMachine<unknown, unknown> }
    | undefined;
  #closing: Promise<void> | undefined;

  constructor(plan: ProcessPlan, machinePlan: MachinePlan) {
    super(plan);
    this.#machinePlan = machinePlan;
  }

  /** Its calls move no time, but it tells those who wait for it how to do so. */
  get replica(): AnyReplica {
    assert(this.#opened !== undefined, "a process is used only once it is open");
    return this.#opened.replica;
  }

  async open(): Promise<void> {
    const { clock, run } = this.plan;
    const plan = this.#machinePlan;
    let hasFolder = false;
    const made = await makeMachine(plan.stateMachine, {
      shard: 0,
      group: 0,
      clock,
      signal: undefined,
      warn: this.warn,
      async openFolder() {
        hasFolder = true;
        return { ...(await openMemberFolder(await plan.directory())), isNew: run === 0 };
      },
    });
    if (hasFolder) this.#follow(made.machine);
    // Commits are announced, so that a live query on a follower sees them without any time passing.
    const companion = {
      awaitsCommits: true,
      start() {},
      answer: () =>
        Promise.reject(new RaftError("unknown_message", "this replica has no companion")),
      stop: () => void (this.hasEnded = true),
    };
    const replica = await this.openReplica({ stateMachine: made.machine, companion }).catch(
      async (error: unknown) => {
        await made.dispose();
        throw error;
      },
    );
    const simulated: Simulated = { clock, attend: (call) => plan.attend(this, call) };
    this.#opened = { made, replica: new SimulatedReplica(replica, simulated) };
  }

  close(): Promise<void> {
    return (this.#closing ??= this.replica.close().finally(() => this.#opened?.made.dispose()));
  }

  protected abort(): void {
    this.hasEnded = true;
    this.close().catch(ignoreError);
  }

  /**
   * Lets the clock wait for a state machine that may have real files. They outlast a crash, so nothing is applied
   * after one. The object is changed in place, since a wrapper would hide its sessions and its commands.
   */
  #follow(machine: StateMachine<unknown, unknown>): void {
    const follow = (owner: unknown, names: readonly PropertyKey[]): void => {
      if (typeof owner !== "object" || owner === null) return;
      for (const name of names) {
        const method: unknown = Reflect.get(owner, name);
        if (typeof method !== "function") continue;
        Reflect.set(owner, name, (...given: unknown[]): unknown => {
          if (name === "apply" && this.hasCrashed) {
            throw new RaftError("stopped", "the process has crashed");
          }
          const result: unknown = Reflect.apply(method, owner, given);
          const later = ["chunks", "release", Symbol.asyncIterator, "next"];
          if (name === "chunks" || (name === Symbol.asyncIterator && result !== owner)) {
            follow(result, later);
          }
          if (!isPromiseLike(result)) return result;
          this.#machinePlan.holdTime(this, result);
          if (name !== "pin") return result;
          return result.then((pinned) => {
            follow(pinned, later);
            return pinned;
          });
        });
      }
    };
    follow(machine, ["apply", "query"]);
    if (machine.snapshots?.kind !== "durable") return;
    const digesting: { readonly digest?: () => Uint8Array | Promise<Uint8Array> } = machine;
    const isBackground = runsInBackground(digesting.digest);
    follow(machine, ["digest"]);
    if (isBackground && digesting.digest !== undefined) inBackground(digesting.digest);
    follow(machine.snapshots, ["appliedIndex", "pin", "restore"]);
    const { inbox } = machine.snapshots;
    follow(inbox, ["has", "restore", "keepOnly"]);
    if (inbox !== undefined) this.#followStore(inbox);
  }

  /** Lets the clock wait for `store`, except while that waits for a chunk, which arrives only as time passes. */
  #followStore(inbox: NonNullable<DurableSnapshots["inbox"]>): void {
    const store = inbox.store.bind(inbox);
    inbox.store = (chunks, index) => {
      const ended = Promise.withResolvers<void>();
      const holdTime = (): (() => void) => {
        const { promise, resolve } = Promise.withResolvers<void>();
        this.#machinePlan.holdTime(this, Promise.race([promise, ended.promise]));
        return resolve;
      };
      const releaseFirst = holdTime();
      async function* followed(): AsyncGenerator<Uint8Array> {
        releaseFirst();
        try {
          for await (const chunk of chunks) {
            const release = holdTime();
            yield chunk;
            release();
          }
        } finally {
          holdTime();
        }
      }
      return store(followed(), index).finally(ended.resolve);
    };
  }
}

/** The replica of one process, with the clock on which it runs. */
class SimulatedReplica extends ForwardingReplica<unknown, unknown> {
  readonly members: ReplicaMembers;

  constructor(replica: AnyReplica, simulated: Simulated) {
    super();
    this.forwardTo(replica);
    this.members = replica.members;
    setInner(this, { ...innerOf(replica), simulated });
  }
}

/** The replica that a test is given. It outlasts restarts, and its calls move the time if they have to. */
export class LastingReplica extends ForwardingReplica<unknown, unknown> {
  readonly members: ReplicaMembers;
  #process: ReplicaProcess;

  constructor(first: ReplicaProcess) {
    super();
    this.#process = first;
    this.forwardTo(first.replica);
    const current = (): AnyReplica => this.#process.replica;
    this.members = new MembersCalls({
      list: () => current().members.list(),
      plan: (wish, options) => current().members.plan(wish, options),
      change: (wish, options?: ChangeOptions) =>
        this.#attend(current().members.change(wish, options)),
    });
    setInner(this, {
      target: current,
      get simulated() {
        return innerOf(current()).simulated;
      },
    });
  }

  /** Passes all later calls to `process`. */
  follow(process: ReplicaProcess): void {
    this.#process = process;
    this.forwardTo(process.replica);
  }

  override propose(
    command: Uint8Array | string,
    options?: CallOptions,
  ): ReturnType<AnyReplica["propose"]> {
    return this.#attend(super.propose(command, options));
  }

  override read(query: unknown, options?: ReadOptions): ReturnType<AnyReplica["read"]> {
    return this.#attend(super.read(query, options));
  }

  override snapshot(options?: CallOptions): ReturnType<AnyReplica["snapshot"]> {
    return this.#attend(super.snapshot(options));
  }

  override transferLeadership(to?: number, options?: CallOptions): Promise<number> {
    return this.#attend(super.transferLeadership(to, options));
  }

  override close(): Promise<void> {
    return this.#attend(this.#process.close());
  }

  #attend<T>(call: Promise<T>): Promise<T> {
    return innerOf(this).simulated?.attend(call) ?? call;
  }
}
