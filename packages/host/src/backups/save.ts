// Any host saves any group: it reads the file from a host that has a voting copy, which may be itself.
import { expected, isTransient, type NodeId, RaftError, shown } from "@quorate/core";
import { type CallOptions, pipeBackup } from "@quorate/runtime";
import { encodeGroupLabel } from "@quorate/wire";
import type { GroupId } from "../api/ids.ts";
import { newCall } from "../catalog/call.ts";
import { isRetired } from "../catalog/retirement.ts";
import { type GroupRecord, hostsOf, nameOf } from "../catalog/state.ts";
import { waitTimeouts } from "../copies/copies.ts";
import { type BackupDeps, transferMsDefault } from "./deps.ts";
import { decodeNumber, encodeBackupRequest } from "./messages.ts";
import type { Streams } from "./streams.ts";

/** See `GroupBackup.file`. */
export async function* readBackup(
  id: GroupId,
  options: CallOptions,
  deps: BackupDeps,
  streams: Streams,
): AsyncGenerator<Uint8Array, void> {
  const { links, clock, electionMs } = deps;
  const call = newCall(deps, options, transferMsDefault);
  const request = encodeBackupRequest({ method: "save", group: id });
  const giveUpMs = clock.now() + waitTimeouts * electionMs;
  for (;;) {
    const group = recordOf(id, deps);
    const reasons: string[] = [];
    for (const host of ownFirst(group, deps.id)) {
      let hasBegun = false;
      try {
        const asking = links.ask(host, "backup", request, call.leftMs);
        const stream = decodeNumber(await call.wait(`host ${host}`, asking));
        for await (const chunk of streams.receive(host, stream, call)) {
          hasBegun = true;
          yield chunk;
        }
        return;
      } catch (error) {
        if (hasBegun || !call.isRunning || !mayAskAnother(error)) throw error;
        reasons.push(`host ${host}: ${expected(error).reason}`);
      }
    }
    const what = `the group ${shown(nameOf(group))} (${reasons.join("; ")})`;
    if (clock.now() >= giveUpMs) throw new RaftError("unavailable", `no host could save ${what}`);
    await call.pause(`a host to save ${what}`, electionMs / 4);
  }
}

/** Begins a backup of the copy here, for the host that has asked. Returns the number of its stream. */
export function offerBackup(id: GroupId, deps: BackupDeps, streams: Streams): number {
  const group = deps.copies.find(id);
  const named = group?.record?.named;
  if (group === undefined || named === undefined) {
    throw new RaftError("unavailable", "it has no copy of the group");
  }
  const { name, first, count, copies, hosts } = named;
  const label = encodeGroupLabel({ name, id: first, count, shard: id - first, copies, hosts });
  return streams.offer(pipeBackup(deps.votingCopyOf(group), { label }));
}

function recordOf(id: GroupId, { catalog: { state } }: BackupDeps): GroupRecord {
  const group = state.groups.get(id);
  if (group !== undefined && !isRetired(state, group.named)) return group;
  throw new RaftError("group_not_found", "the group was removed before it could be saved");
}

function ownFirst(group: GroupRecord, own: NodeId): NodeId[] {
  return hostsOf(group).sort((a, b) => Number(b === own) - Number(a === own));
}

/** Whether `error` may be that of one copy only, or may pass. */
function mayAskAnother(error: unknown): boolean {
  if (!(error instanceof RaftError)) return false;
  return isTransient(error) || ["closed", "stopped", "removed", "disk_full"].includes(error.code);
}
