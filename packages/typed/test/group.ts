import { type NodeId, RaftError } from "@quorate/core";
import { openReplica, registryOf, type ReplicaOptions, type StateMachine } from "@quorate/runtime";
import {
  foundingOrJoining,
  MemoryGroup,
  type MemoryProcess,
  replicaOptionsOf,
} from "../../runtime/test/memory-group.ts";
import type { ReplicatedReplica } from "../src/machine/caller.ts";
import { type Formats, ownFormats } from "../src/machine/format.ts";
import type { ReplicatedQuery } from "../src/machine/defined.ts";
import { replicatedWith } from "../src/machine/replicated.ts";

type Machine = StateMachine<ReplicatedQuery, unknown>;

/** A version of a program. Each of its commands counts its calls. */
export interface Version {
  readonly commands: readonly string[];
  /** Whether it behaves as with Quorate 0.2.0, where nothing is asked, answered or reported. */
  readonly hasOldLibrary?: boolean;
  /** Those of its version of Quorate. */
  readonly formats?: Formats;
  readonly formatMax?: number;
  readonly migrations?: readonly string[];
  /** Whether it is a witness, which runs none of the program. */
  readonly isWitness?: boolean;
}

/** One process. */
export interface Running {
  readonly version: Version;
  readonly replica: ReplicatedReplica;
  readonly call: (name: string, idempotencyKey?: string) => Promise<unknown>;
  readonly counts: () => Promise<Readonly<Record<string, number>>>;
  readonly warnings: readonly string[];
}

type Options = Partial<ReplicaOptions<ReplicatedQuery, unknown>>;

/** Replicas of typed state, each with its own version of a program. Nodes 1 to 3 found the group. */
export class Group extends MemoryGroup<Running, [version: Version, options?: Options]> {
  constructor(seed = 0) {
    super(open, { seed, close: ({ replica }) => replica.close(), stepMs: 25, waitMsMax: 120_000 });
  }

  /** A group of three with a leader. Node 1 runs the first version, and so on; a node without one is down. */
  static async of(...versions: readonly Version[]): Promise<Group> {
    const group = new Group();
    for (const [at, version] of versions.entries()) await group.start(at + 1, version);
    await group.run(1500);
    return group;
  }

  /** Why `id` has stopped by itself, if it has. */
  failureOf(id: NodeId): string | undefined {
    return this.node(id).replica.status().failure;
  }

  /** Calls the command `name` at `id`: "done", or the outcome and the message of its error. */
  call(id: NodeId, name: string): Promise<string> {
    return this.done(endOf(this.node(id).call(name)));
  }

  async elect(id: NodeId): Promise<void> {
    await this.done(this.node(id).replica.transferLeadership(id));
  }

  /** Lets each of `ids` replace its log with a snapshot. */
  async compact(...ids: readonly NodeId[]): Promise<void> {
    await this.run(200);
    for (const id of ids) await this.done(this.node(id).replica.snapshot());
  }
}

const witness: object = { witness: true, stateMachine: undefined };

async function open(process: MemoryProcess, version: Version, options?: Options): Promise<Running> {
  const { id, clock } = process;
  const platform = { clock, isDevelopment: false, findImpurity: () => undefined, warn() {} };
  const counter = replicatedWith(version.formats ?? ownFormats, platform, {
    initial: (): Record<string, number> => ({}),
    commands: Object.fromEntries(version.commands.map((name) => [name, counting(name)])),
    queries: { counts: (state) => state },
    formatMax: version.formatMax,
    migrations: version.migrations,
  });
  const machine = counter.newStateMachine();
  const warnings: string[] = [];
  const registry = registryOf(machine);
  if (registry !== undefined) registry.warn = ({ reason }) => warnings.push(reason);
  const replica = await openReplica({
    ...replicaOptionsOf(process),
    ...foundingOrJoining(id, [1, 2, 3]),
    stateMachine: version.hasOldLibrary === true ? withoutRegistry(machine) : machine,
    tickMs: 50,
    segmentBytes: 16 * 1024,
    reserveBytes: 0,
    snapshotTailCount: 0,
    digestEveryCount: 4,
    handOverTimeoutMs: 0,
    ...(version.isWitness === true && witness),
    ...options,
  });
  const calls = counter.on(replica);
  const call = async (name: string, idempotencyKey?: string): Promise<unknown> =>
    counter.on(replica, { idempotencyKey })[name]?.();
  return { version, replica, warnings, call, counts: calls.counts };
}

/** How `call` ends: "done", or the outcome and the message of its error. */
export function endOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "done",
    (error: unknown) => {
      if (error instanceof RaftError) return `${error.outcome}, ${error.message}`;
      throw error;
    },
  );
}

function counting(name: string): (state: Record<string, number>) => number {
  return (state) => (state[name] = (state[name] ?? 0) + 1);
}

function withoutRegistry(machine: Machine): Machine {
  return {
    apply: (entries) => machine.apply(entries),
    query: (query) => machine.query(query),
    commandFlaw: (command) => machine.commandFlaw?.(command),
    digest: () => machine.digest?.() ?? new Uint8Array(0),
    snapshots: machine.snapshots,
  };
}
