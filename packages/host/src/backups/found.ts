// The side of a restore that each founder has: it writes its log from the stream of the restoring host.
import { confStateOf, type NodeId, RaftError, shown } from "@quorate/core";
import { newMemberTable, Scope } from "@quorate/runtime";
import { crc32c, encodeMembers } from "@quorate/wire";
import { newCall, untilHolds } from "../catalog/call.ts";
import { copyOn } from "../catalog/state.ts";
import type { BackupDeps } from "./deps.ts";
import type { BackupRequest } from "./messages.ts";
import { pauseMsMax, type Streams } from "./streams.ts";

/** Gives the copy here the state that the host `from` offers. Resolves once the copy runs with that state. */
export async function foundCopy(
  from: NodeId,
  request: BackupRequest,
  timeoutMs: number,
  deps: BackupDeps,
  streams: Streams,
): Promise<void> {
  const { id: host, catalog, copies, clock, signal } = deps;
  const { group: id, index, term, snapshotId } = request;
  const call = newCall(deps, { timeoutMs });
  // This host may not have applied yet what the other has.
  const isPlaced = (): boolean =>
    id < catalog.state.nextId && catalog.state.groups.get(id)?.founders.length !== 0;
  await untilHolds(call, catalog, isPlaced);
  const group = copies.find(id);
  const record = group?.record;
  if (group === undefined || record === undefined) throw abandoned();
  const isAwaited = catalog.state.restores.get(record.named.first)?.host === from;
  if (!isAwaited || copyOn(record, host)?.state !== "new") throw abandoned();

  const table = newMemberTable(record.founders.map((node) => [node, ""]));
  const members = encodeMembers({ ...table, restoredIndex: index });
  const snapshot = { index, term, confState: confStateOf(record.founders) };
  const reading = new Scope(clock, signal);
  const chunks = streams.receive(from, request.stream, reading, pauseMsMax);
  group.beginWith({
    metadata: { snapshot, members, id: snapshotId, external: false },
    content: verified(chunks, request),
  });
  const failure = (): Error | undefined => {
    if (group.record === undefined) return abandoned();
    if (group.waitsFor === "program") return withoutMachine(record.named.name);
    if (group.waitsFor === "replacement") return new RaftError("log_lost", "its new log is gone");
    return group.failure;
  };
  const isSettled = (): boolean => group.copy !== undefined || failure() !== undefined;
  try {
    await untilHolds(call, group, isSettled, () => "its copy to open");
  } finally {
    // A copy that still waited for a chunk would keep the next restore of this name from beginning here.
    reading.stop();
  }
  const error = failure();
  if (error !== undefined) throw error;
}

/** The error of a host whose program has no state machine for `name`. */
export function withoutMachine(name: string): RaftError {
  return new RaftError(
    "invalid_options",
    `the option groups of startHost gives no state machine for ${shown(name)}, and a restore needs one there`,
  );
}

/** The error of a restore that the catalog no longer has. */
export function abandoned(): RaftError {
  return new RaftError(
    "unavailable",
    "the restore was given up, since the name was removed or a host was out of reach: try again",
  );
}

/** Rejects before its end unless `chunks` are the whole state, so that no other state is ever stored. */
async function* verified(
  chunks: AsyncIterable<Uint8Array>,
  { contentBytes, checksum }: BackupRequest,
): AsyncGenerator<Uint8Array, void> {
  let [byteCount, found] = [0, 0];
  for await (const chunk of chunks) {
    byteCount += chunk.length;
    found = crc32c(chunk, found);
    yield chunk;
  }
  if (byteCount === contentBytes && found === checksum) return;
  throw new RaftError(
    "corrupt",
    "the state does not match the length or the checksum of its backup",
  );
}
