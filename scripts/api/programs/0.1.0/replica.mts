// A state machine, a disk, and objects that implement `Replica` and `Session` by wrapping others.
import assert from "node:assert/strict";
import {
  type Disk,
  type Entry,
  exactlyOnce,
  openNodeDisk,
  openSession,
  RaftError,
  type Replica,
  type Session,
  startReplica,
  type StateMachine,
} from "quorate";
import { freePorts } from "quorate/testing";

class Counter implements StateMachine<void, number> {
  #count = 0;

  apply(entries: readonly Entry[]): Uint8Array[] {
    return entries.map(({ data }) => Uint8Array.of((this.#count += data[0])));
  }

  query(): number {
    return this.#count;
  }
}

let bytes = 0;

function measured<Query, Answer>(inner: Replica<Query, Answer>): Replica<Query, Answer> {
  return {
    id: inner.id,
    members: inner.members,
    propose(command, options) {
      bytes += command.byteLength;
      assert.equal(this.id, inner.id);
      return inner.propose(command, options);
    },
    read: (query, options) => inner.read(query, options),
    snapshot: (options) => inner.snapshot(options),
    status: () => inner.status(),
    flightRecord: () => inner.flightRecord(),
    subscribe: (listener) => inner.subscribe(listener),
    transferLeadership: (to, options) => inner.transferLeadership(to, options),
    forgetLeader: () => inner.forgetLeader(),
    close: () => inner.close(),
  };
}

function firstByteOnly(inner: Session): Session {
  return {
    propose: (command, options) => inner.propose(command.subarray(0, 1), options),
    close: (options) => inner.close(options),
  };
}

export class Forwarder implements Pick<Replica<void, number>, "propose"> {
  propose(command: Uint8Array) {
    return replica.propose(command);
  }
}

export const spread: Pick<Replica<void, number>, "propose"> = {
  propose: (...args) => replica.propose(...args),
};

export async function ownDisk(path: string): Promise<Disk> {
  const disk = await openNodeDisk(path);
  return {
    list: () => disk.list(),
    create: (name) => disk.create(name),
    open: (name) => disk.open(name),
    rename: (from, to) => disk.rename(from, to),
    remove: (name) => disk.remove(name),
    syncDirectory: () => disk.syncDirectory(),
  };
}

const replica = measured(
  await startReplica({
    id: 1,
    cluster: { 1: `127.0.0.1:${(await freePorts(1))[0]}` },
    dataDir: "data",
    stateMachine: exactlyOnce(new Counter()),
    segmentBytes: 65_536,
    reserveBytes: 0,
    callTimeoutMs: 600_000,
  }),
);
const session = firstByteOnly(await openSession(replica, { timeoutMs: 600_000 }));
const { result } = await session.propose(Uint8Array.of(3, 4));
assert.deepEqual([result[0], (await replica.read(undefined)).answer], [3, 3]);
assert(bytes > 0);
await replica.close();
await assert.rejects(replica.read(undefined), (error) => error instanceof RaftError);
