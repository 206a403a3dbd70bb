// Any host saves any group: it reads the file from a host that has a voting copy, which may be itself.
import { ignoreError, isTransient, type NodeId, RaftError, shown } from "@quorate/core";
import { type CallOptions, pipeBackup, type Scope } from "@quorate/runtime";
import { encodeGroupLabel } from "@quorate/wire";
import type { GroupId } from "../api/ids.ts";
import { newCall } from "../catalog/call.ts";
import { isRetired } from "../catalog/retirement.ts";
import { type GroupRecord, hostsOf, nameOf } from "../catalog/state.ts";
import { waitTimeouts } from "../copies/copies.ts";
import { type BackupDeps, transferMsDefault } from "./deps.ts";
import { decodeNumber, encodeBackupRequest } from "./messages.ts";
import { pauseMsMax, type Streams } from "./streams.ts";

/** See `GroupBackup.file`. */
export async function* readBackup(
  id: GroupId,
  options: CallOptions,
  deps: BackupDeps,
  streams: Streams,
): AsyncGenerator<Uint8Array, void> {
  const { clock, electionMs } = deps;
  const call = newCall(deps, options, transferMsDefault);
  const giveUpMs = clock.now() + waitTimeouts * electionMs;
  for (;;) {
    const group = recordOf(id, deps);
    const failures = new Map<NodeId, RaftError>();
    for (const host of ownFirst(group, deps.id)) {
      let hasBegun = false;
      try {
        const stream = await askForBackup(host, id, call, deps, streams);
        for await (const chunk of streams.receive(host, stream, call)) {
          hasBegun = true;
          yield chunk;
        }
        return;
      } catch (error) {
        const isOver = !call.isRunning || call.isOverdue();
        if (hasBegun || isOver || !(error instanceof RaftError)) throw error;
        failures.set(host, error);
      }
    }
    const errors = [...failures.values()];
    if (errors[0] !== undefined && !errors.some(mayPass)) throw errors[0];
    const reasons = [...failures].map(([host, { reason }]) => `host ${host}: ${reason}`);
    const what = `the group ${shown(nameOf(group))} (${reasons.join("; ")})`;
    if (clock.now() >= giveUpMs) throw new RaftError("unavailable", `no host could save ${what}`);
    await call.pause(`a host to save ${what}`, electionMs / 4);
  }
}

/** Resolves with the stream that `host` offers. One whose number comes too late for `call` is declined. */
async function askForBackup(
  host: NodeId,
  group: GroupId,
  call: Scope,
  { links }: BackupDeps,
  streams: Streams,
): Promise<number> {
  const request = encodeBackupRequest({ method: "save", group });
  // The request may outlast the call, so that its answer still arrives.
  const asking = links.ask(host, "backup", request, pauseMsMax).then(decodeNumber);
  try {
    return await call.wait(`host ${host}`, asking);
  } catch (error) {
    asking.then((stream) => streams.decline(host, stream), ignoreError);
    throw error;
  }
}

/** Begins a backup of the copy here, for the host `reader`. Returns the number of its stream. */
export function offerBackup(
  reader: NodeId,
  id: GroupId,
  deps: BackupDeps,
  streams: Streams,
): number {
  const group = deps.copies.find(id);
  const named = group?.record?.named;
  if (group === undefined || named === undefined) {
    throw new RaftError("unavailable", "it has no copy of the group");
  }
  const { name, first, count, copies, hosts } = named;
  const label = encodeGroupLabel({ name, id: first, count, shard: id - first, copies, hosts });
  return streams.offer(pipeBackup(deps.votingCopyOf(group), { label }), reader);
}

function recordOf(id: GroupId, { catalog: { state } }: BackupDeps): GroupRecord {
  const group = state.groups.get(id);
  if (group !== undefined && !isRetired(state, group.named)) return group;
  throw new RaftError("group_not_found", "the group was removed before it could be saved");
}

function ownFirst(group: GroupRecord, own: NodeId): NodeId[] {
  return hostsOf(group).sort((a, b) => Number(b === own) - Number(a === own));
}

/** Whether the host that has failed with `error`, or one that takes its place, may succeed later. */
function mayPass(error: RaftError): boolean {
  return isTransient(error) || ["closed", "stopped", "removed", "disk_full"].includes(error.code);
}
