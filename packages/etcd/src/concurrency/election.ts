import type { KeyValue, Revision } from "@quorate/store";
import { entryToWire, fromWire, toWire } from "../api/bytes.ts";
import type { Handlers } from "../api/call.ts";
import { Code, EtcdError, etcdError } from "../api/errors.ts";
import type { EtcdNode } from "../api/node.ts";
import { untilState } from "../api/until-state.ts";
import { beyond, bounded } from "../kv/bounds.ts";
import { checkKeyLength } from "../kv/requests.ts";
import type { Election, LeaderKey } from "../proto/election_pb.ts";
import { Queue, type QueuePosition } from "./queue.ts";

/** The service Election. */
export function electionService(node: EtcdNode): Handlers<typeof Election> {
  const checkValue = ({ length }: Uint8Array): void => {
    if (length > node.limits.requestBytesMax) throw etcdError("requestTooLarge");
  };
  return {
    async campaign({ name, value, ...request }, call) {
      checkValue(value);
      await untilState(node, call);
      const queue = await Queue.of(node, call, name);
      const lease = await queue.leaseFor(request.lease);
      const { own, isFirst, revision } = await queue.join(lease, value);
      if (!isFirst) leading(await queue.reach(own));
      const leader = { name, key: toWire(own.key), rev: BigInt(own.createRevision), lease };
      return { header: node.header(revision), leader };
    },

    async proclaim({ leader, value }, call) {
      checkLeader(leader);
      checkValue(value);
      const queue = await Queue.of(node, call, leader.name);
      const revision = await queue.change(
        placeOf(leader),
        await queue.leaseFor(leader.lease),
        value,
      );
      return { header: node.header(leading(revision)) };
    },

    // Unlike etcd, this grants no lease if the request has none, since nothing would use that lease.
    async resign({ leader }, call) {
      checkLeader(leader);
      const queue = await Queue.of(node, call, leader.name);
      return { header: node.header(await queue.leave(placeOf(leader))) };
    },

    async leader({ name }, call) {
      const { entry, revision } = await (await Queue.of(node, call, name)).first();
      if (entry === undefined) throw new EtcdError(Code.unknown, "election: no leader");
      return { header: node.header(revision), kv: entryToWire(entry) };
    },

    // Without permission, etcd ends the stream without an error. This call is refused, so the client knows
    // why.
    async observe({ name }, call, sink) {
      await untilState(node, call);
      for await (const { entry, revision } of leadersOf(await Queue.of(node, call, name))) {
        await sink.send({ header: node.header(revision), kv: entryToWire(entry) });
      }
    },
  };
}

/** The leader, and every value that it proclaims; then the same for whoever leads after it. */
async function* leadersOf(queue: Queue): AsyncGenerator<{ entry: KeyValue; revision: Revision }> {
  for (;;) {
    const found = await queue.first();
    const leader = found.entry ?? (await queue.firstAfter(found.revision));
    if (leader === undefined) continue;
    const revision = Math.max(found.revision, leader.modRevision);
    yield { entry: leader, revision };
    for await (const { kind, entry } of queue.changes({ key: leader.key, from: revision + 1 })) {
      if (kind === "delete") break;
      yield { entry, revision: entry.modRevision };
    }
  }
}

function checkLeader(leader: LeaderKey | undefined): asserts leader is LeaderKey {
  if (leader === undefined) throw new EtcdError(Code.unknown, '"leader" field must be provided');
  checkKeyLength(leader.key.length);
}

function placeOf({ key, rev }: LeaderKey): QueuePosition {
  return { key: fromWire(key), createRevision: rev < 0n ? beyond : bounded(rev) };
}

/** `revision`, unless the place is lost. */
function leading(revision: Revision | undefined): Revision {
  if (revision === undefined) throw new EtcdError(Code.unknown, "election: not leader");
  return revision;
}
