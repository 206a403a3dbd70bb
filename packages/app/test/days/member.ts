import { at, ignoreError, type NodeId } from "@quorate/core";
import type { Finding, Replica, StateMachine } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import type { Draw } from "../../../sim/src/engine/draw.ts";
import type { Day } from "./day.ts";
import type { Drive } from "./drive.ts";
import type { Links } from "./links.ts";
import type { Build } from "./releases.ts";
import { type EventLoop, jittered } from "./time.ts";

/** What a member is opened on. Each start has a new process. */
export interface Process {
  readonly id: NodeId;
  readonly loop: EventLoop;
  readonly drive: Drive;
  /** The position of a durable state machine. It outlasts the process. */
  readonly database: { index: number };
  /** The indexes of the commands that this process has applied, and up to which index it has skipped them. */
  readonly applied: { readonly indexes: Set<number>; skippedIndex: number };
  readonly links: Links;
  readonly draw: Draw;
}

/** A running member, whatever its service. */
export interface Member {
  /** Its replica, or its copies of all shards. */
  readonly groups: readonly Replica<never, unknown>[];
  /** Writes to one of the groups. Resolves with the index or the revision of the write. */
  write(group: number, command: Uint8Array, timeoutMs: number): Promise<number>;
  /** Makes a linearizable read of one of the groups. Resolves with the index or the revision that it saw. */
  read(group: number, timeoutMs: number): Promise<number>;
  findings(): readonly Finding[];
  close(): Promise<void>;
}

/** The timeout of the calls that set a day up, and are not judged. */
export const patient = { timeoutMs: 3_600_000 };

/** The first byte of a command that is slow on all members. */
export const slowMark = 1;

/** The only option that is not the default. A flight record takes time, and decides nothing. */
const unrecorded = { flightRecorderBytes: 0 };

/** Opens a member of `build`. */
export function openMember(build: Build, day: Day, process: Process): Promise<Member> {
  if (day.service === "hosts") return openHost(build, day, process);
  if (day.service === "store") return openStore(build, day, process);
  const isWitness = day.hasWitness === true && process.id === day.memberCount;
  return isWitness ? openWitness(build, day, process) : openReplica(build, day, process);
}

async function openWitness(build: Build, day: Day, process: Process): Promise<Member> {
  const replica = await build.openReplica({ ...(await replicaPorts(day, process)), witness: true });
  return memberOf(build, replica, replica);
}

async function openReplica(build: Build, day: Day, process: Process): Promise<Member> {
  const hasSessions = day.service === "sessions";
  const machine = machineOf(day, process, hasSessions ? build.exactlyOnce : undefined);
  const stateMachine = day.isDurable === true ? durable(machine, process) : machine;
  const replica = await build.openReplica({ ...(await replicaPorts(day, process)), stateMachine });
  const proposer = hasSessions
    ? await build.openSession(replica, { clock: process.loop, ...patient })
    : replica;
  return memberOf(build, replica, proposer);
}

function memberOf(
  build: Build,
  replica: Replica<undefined, unknown>,
  proposer: Pick<Replica<undefined, unknown>, "propose">,
): Member {
  return {
    groups: [replica],
    write: async (_, command, timeoutMs) => (await proposer.propose(command, { timeoutMs })).index,
    read: async (_, timeoutMs) => (await replica.read(undefined, { timeoutMs })).index,
    findings: () => build.explain(replica.status()),
    close: () => replica.close(),
  };
}

async function openStore(build: Build, day: Day, process: Process): Promise<Member> {
  const ports = await replicaPorts(day, process);
  const { clock, random } = ports;
  const platform = build.storePlatform({
    clock,
    random,
    warn: ignoreError,
    // The real hook would keep every store of a campaign alive.
    onIdle: () => () => undefined,
  });
  const running = await build.runMember(
    { platform, applicationId: process.id },
    async (program) => ({
      replica: await build.openReplica({ ...ports, ...program }),
    }),
  );
  const store = await build.storeOverMember({ platform }, running);
  let count = 0;
  return {
    groups: [running.replica],
    async write(_, command, timeoutMs) {
      const key = `key-${count++ % 50}`;
      return (await store.as("bytes").put(key, command, { timeoutMs })).revision;
    },
    async read(_, timeoutMs) {
      const listing = store.list("absent/", { timeoutMs });
      await listing.toArray();
      return listing.revision;
    },
    findings: () => build.explain(running.replica.status()),
    close: () => store.close(),
  };
}

async function openHost(build: Build, day: Day, process: Process): Promise<Member> {
  const host = await build.openHost({
    ...commonPorts(day, process),
    disks: process.drive,
    limits: unrecorded,
    values: { encode: build.encodeData, decode: build.decodeData },
    onError: ignoreError,
  });
  const { all } = await host.shards("shards", {
    count: day.shardCount ?? 1,
    stateMachine: () => machineOf(day, process),
    ...patient,
  });
  return {
    groups: all,
    write: async (group, command, timeoutMs) =>
      (await at(all, group).propose(command, { timeoutMs })).index,
    read: async (group, timeoutMs) => (await at(all, group).read(undefined, { timeoutMs })).index,
    findings: () => host.explain(),
    close: () => host.close(),
  };
}

function commonPorts({ memberCount }: Day, { id, loop, links, draw }: Process) {
  const voters = Array.from({ length: memberCount }, (_, offset) => offset + 1);
  return {
    id,
    voters,
    addresses: new Map(voters.map((voter) => [voter, `member-${voter}:1`])),
    clusterId: "day",
    clock: loop,
    network: links.network(id, loop),
    random: new SeededRandom(draw.below(2 ** 30)),
  };
}

async function replicaPorts(day: Day, process: Process) {
  return { ...commonPorts(day, process), ...unrecorded, disk: await process.drive.open("main") };
}

const noResult = new Uint8Array(0);

type Machine = StateMachine<undefined, undefined>;

/** `machine` as a database, whose only content is the index that it has applied. */
function durable(machine: Machine, { database, applied }: Process): Machine {
  applied.skippedIndex = database.index;
  return {
    ...machine,
    apply(entries) {
      database.index = at(entries, entries.length - 1).index;
      return machine.apply(entries);
    },
    snapshots: {
      kind: "durable",
      appliedIndex: async () => database.index,
      pin: async () => ({ async *chunks() {}, release: () => Promise.resolve() }),
      async restore(_, index) {
        database.index = index;
        applied.skippedIndex = index;
      },
    },
  };
}

/**
 * A state machine that only takes time. It has no snapshots, so a restart replays the whole log. The time is
 * spent outside of `wrap`, as by a database that saves its sessions in one transaction with the commands.
 */
function machineOf(day: Day, process: Process, wrap = (inner: Machine) => inner): Machine {
  const { loop, draw, applied } = process;
  let slowMs = 0;
  const instant = wrap({
    apply(entries) {
      if (entries.some(({ data }) => data[0] === slowMark)) slowMs = day.slowMs ?? 0;
      return entries.map(() => noResult);
    },
    query: () => undefined,
  });
  return {
    apply(entries) {
      slowMs = 0;
      for (const { index } of entries) applied.indexes.add(index);
      const results = instant.apply(entries);
      const costMs = jittered(day.callMs + day.commandMs * entries.length, draw);
      if (day.blocks === true) loop.block(costMs);
      const waitMs = slowMs + (day.blocks === true ? 0 : costMs);
      return waitMs === 0 ? results : loop.sleep(waitMs).then(() => results);
    },
    query: () => undefined,
  };
}
