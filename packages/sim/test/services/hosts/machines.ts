import type { NodeId } from "@quorate/core";
import type { GroupId } from "@quorate/host";
import type { DurableSnapshots, MemorySnapshots, StateMachine } from "@quorate/runtime";
import { Violation } from "../../../src/checking/checker.ts";
import { intercepted } from "../../../src/whole/apps/intercepted-machine.ts";
import type { CrashKind } from "../../../src/whole/decisions/decision.ts";
import type { Crash } from "../../../src/whole/computers/computer.ts";
import { DurableStore } from "../../../src/whole/computers/durable-store.ts";
import { type Life, type Microseconds, usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { ClusterContext } from "./context.ts";

/** What a host tells its program about the copy that needs a state machine. */
export interface MachineRequest {
  readonly name: string;
  readonly shard: number;
  readonly group: GroupId;
  readonly isNew: boolean;
  /** The directory of the copy. */
  readonly dir: string;
}

/** A state machine that a process has made. */
interface Made {
  readonly life: Life;
  readonly group: GroupId;
  /** How many of its calls have not ended. */
  callCount: number;
  readonly dir: string;
  /** How far the host has come with disposing of it. */
  disposal: "none" | "begun" | "ended";
}

/** What a computer has for one name and shard. */
interface Slot {
  readonly store: DurableStore;
  /** The state machine that was made last. */
  readonly last: Made;
}

/**
 * The state machines of one computer. Like a real program, it keeps their durable state by name and shard,
 * and empties that for a new copy. It checks that two state machines never share that state, whether a
 * removal, a move or a restart has ended the earlier one. It also checks that the host disposes of each once,
 * after its last call, and before it removes the directory or makes a successor.
 */
export class Machines {
  readonly #host: NodeId;
  readonly #world: ClusterContext;
  /** By name and shard. */
  readonly #slots = new Map<string, Slot>();
  #stalledUntil: Microseconds = 0;
  /** How long it takes to make a state machine, and to dispose of one. */
  lifeCycleUs: Microseconds = 0;

  constructor(host: NodeId, world: ClusterContext) {
    this.#host = host;
    this.#world = world;
  }

  /** The groups whose state machines are in a call now. */
  get busyGroups(): readonly GroupId[] {
    return [...this.#slots.values()].flatMap(({ last }) => (isBusy(last) ? [last.group] : []));
  }

  /** Blames the host if a state machine is still open in `dir`, or in any directory, when it `does` something. */
  checkDisposed(does: string, dir?: string): void {
    for (const { last } of this.#slots.values()) {
      if (!isOpen(last) || last.dir !== (dir ?? last.dir)) continue;
      this.#blame(`${does} before it has disposed of the state machine in ${last.dir}`);
    }
  }

  /** Makes every apply that begins within the next `ms` last until these are over. */
  stall(ms: number): void {
    this.#stalledUntil = Math.max(this.#stalledUntil, this.#world.timeline.now + ms * usPerMs);
  }

  /** Leaves the durable state that survives a crash. */
  crash(how: CrashKind, { survives }: Crash): void {
    for (const { store, last } of this.#slots.values()) store.crash(how, survives(80, last.group));
  }

  /** The state machine that `build` makes on the durable state of its name and shard, under watch. */
  make<Query, Answer>(
    { name, shard, group, isNew, dir }: MachineRequest,
    life: Life,
    build: (store: DurableStore) => StateMachine<Query, Answer>,
  ): StateMachine<Query, Answer> | Promise<StateMachine<Query, Answer>> {
    // A process that has crashed may still run to its next wait, which has no effect.
    if (!life.isAlive) return build(new DurableStore());
    const key = `${name}/${shard}`;
    const made: Made = { life, group, callCount: 0, dir, disposal: "none" };
    const before = this.#slots.get(key);
    if (before !== undefined) this.#follow(key, before, made, isNew);
    const store = before === undefined || isNew ? new DurableStore() : before.store;
    this.#slots.set(key, { store, last: made });
    const machine = watched(this.#stalling(build(store), life), (method) => {
      if (life.isAlive && this.#slots.get(key)?.last !== made) {
        this.#blame(`calls ${method} of group ${group}, although ${key} has a later state machine`);
      }
      if (life.isAlive && made.disposal !== "none") {
        this.#blame(`calls ${method} of ${key} after its disposal`);
      }
      made.callCount += 1;
      return () => (made.callCount -= 1);
    });
    machine[Symbol.asyncDispose] = async () => {
      if (life.isAlive && made.disposal !== "none") this.#blame(`disposes of ${key} twice`);
      if (isBusy(made)) this.#blame(`disposes of ${key} during a call`);
      made.disposal = "begun";
      await this.#lifeCycleStep(life);
      made.disposal = "ended";
    };
    return this.#lifeCycleStep(life)?.then(() => machine) ?? machine;
  }

  #lifeCycleStep(life: Life): Promise<void> | undefined {
    if (this.lifeCycleUs === 0) return undefined;
    return new Promise((resolve) =>
      this.#world.timeline.add(this.lifeCycleUs, "apply", resolve, life),
    );
  }

  /** Checks and counts that `made` takes the place of the last state machine of `key`. */
  #follow(key: string, { store, last }: Slot, { life, group }: Made, isNew: boolean): void {
    const world = this.#world;
    if (isOpen(last)) {
      this.#blame(`makes a state machine for ${key} while that of group ${last.group} is open`);
    }
    if (group < last.group || (group > last.group && !isNew)) {
      this.#blame(`opens group ${group} on the state that group ${last.group} has left in ${key}`);
    }
    if (life === last.life) {
      world.count(group === last.group ? "machine-made-again" : "machine-made-for-successor");
    }
    if (store.written.index > 0) {
      world.count(isNew ? "durable-state-emptied" : "durable-state-kept");
    }
  }

  #stalling<Query, Answer>(
    machine: StateMachine<Query, Answer>,
    life: Life,
  ): StateMachine<Query, Answer> {
    const { timeline } = this.#world;
    return intercepted(machine, (method) => {
      const leftUs = this.#stalledUntil - timeline.now;
      if (method !== "apply" || leftUs <= 0) return undefined;
      this.#world.count("apply-stalled");
      return new Promise((resolve) => timeline.add(leftUs, "apply", resolve, life));
    });
  }

  #blame(what: string): void {
    this.#world.broken(new Violation("contract", `host ${this.#host} ${what}`));
  }
}

function isOpen({ life, disposal }: Made): boolean {
  return life.isAlive && disposal !== "ended";
}

function isBusy({ life, callCount }: Made): boolean {
  return life.isAlive && callCount > 0;
}

/** Is told that a call of `method` begins. Returns what is called when that call has ended. */
type CallWatcher = (method: string) => () => unknown;

/** `machine`, whose calls are shown to `watcher`. A pinned state counts as a call until it is released. */
function watched<Query, Answer>(
  machine: StateMachine<Query, Answer>,
  watcher: CallWatcher,
): StateMachine<Query, Answer> {
  const { snapshots } = machine;
  const digest = machine.digest?.bind(machine);
  return {
    apply: (entries) => during(watcher("apply"), () => machine.apply(entries)),
    query: (query) => during(watcher("query"), () => machine.query(query)),
    ...(digest !== undefined && { digest: () => during(watcher("digest"), digest) }),
    snapshots: snapshots && watchedSnapshots(snapshots, watcher),
  };
}

function watchedSnapshots(
  snapshots: MemorySnapshots | DurableSnapshots,
  watcher: CallWatcher,
): MemorySnapshots | DurableSnapshots {
  if (snapshots.kind === "memory") {
    return {
      kind: "memory",
      save: () => during(watcher("save"), () => snapshots.save()),
      restore: (chunks) => during(watcher("restore"), () => snapshots.restore(chunks)),
    };
  }
  return {
    kind: "durable",
    appliedIndex: () => during(watcher("appliedIndex"), () => snapshots.appliedIndex()),
    restore: (chunks, index) => during(watcher("restore"), () => snapshots.restore(chunks, index)),
    pin: async () => {
      const end = watcher("pin");
      const pinned = await snapshots.pin();
      return { chunks: () => pinned.chunks(), release: () => during(end, () => pinned.release()) };
    },
  };
}

/** Makes `call`, and calls `end` once its result has settled. A synchronous call stays synchronous. */
function during<T>(end: () => unknown, call: () => T): T {
  let result: T | undefined;
  try {
    result = call();
    return result;
  } finally {
    if (result instanceof Promise) void result.then(end, end);
    else end();
  }
}
