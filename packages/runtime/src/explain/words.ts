import { type ConfState, membersOf, type NodeId } from "@quorate/core";
import type { InstanceView } from "../api/forming.ts";
import type { PeerContact } from "../api/observations.ts";
import { namesRefusal } from "../api/peer-texts.ts";
import type { ReplicaStatus, SnapshotSending } from "../api/status.ts";
import { sizeAdvice } from "../options/frames.ts";
import { usualSilenceMs } from "../time/idle.ts";

/** How much of `silentMs` between the leader and `id` is more than their group allows while it is idle. */
export function overdueMs(
  status: Pick<ReplicaStatus, "forming" | "confState" | "electionTimeoutMs">,
  id: NodeId,
  silentMs: number,
): number {
  return status.forming === undefined ? silentMs : silentMs - usualSilenceMs(status, id);
}

/** A duration in words. */
export function span(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  const seconds = Math.floor(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  return minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} h`;
}

/** A size in words. */
export function mebibytes(bytes: number): string {
  const mebi = bytes / 2 ** 20;
  return `${mebi < 10 ? mebi.toFixed(1) : Math.round(mebi)} MiB`;
}

/** `count` with `noun`, in the singular or plural. */
export function counted(count: number, noun: string, plural = `${noun}s`): string {
  return `${count} ${count === 1 ? noun : plural}`;
}

/** The nodes `ids`, as part of a sentence. */
export function nodes(ids: readonly NodeId[]): string {
  if (ids.length === 0) return "no node";
  return `${ids.length === 1 ? "node" : "nodes"} ${ids.join(", ")}`;
}

/** The instances of a group, as far as their names go. */
export type Names = readonly Pick<InstanceView, "id" | "name">[];

/** Like `nodes`, but an instance whose name is known is called "vm:789 (node 2)". */
export function named(ids: readonly NodeId[], instances: Names = []): string {
  const names = ids.map((id) => instances.find((one) => one.id === id)?.name);
  if (names.every((name) => name === undefined)) return nodes(ids);
  return ids
    .map((id, at) => (names[at] === undefined ? `node ${id}` : `${names[at]} (node ${id})`))
    .join(", ");
}

/** `words` at the start of a sentence. The name of an instance keeps its spelling. */
export function capitalized(words: string): string {
  return words.replace(/^[a-z](?=[a-z]* )/, (letter) => letter.toUpperCase());
}

/** The first digits of an origin, by which people tell it from others. */
export function shortOrigin(origin: string): string {
  return origin.slice(0, 8);
}

/** What is known about the connection to `peer`. */
export function contactOf({ peers }: ReplicaStatus, peer: NodeId): PeerContact | undefined {
  return peers.find(({ id }) => id === peer);
}

/** Why nothing can be sent to a peer, and since when. */
export function lost({ forMs, lostReason }: PeerContact): string {
  const why = lostReason === undefined ? "" : `: ${lostReason}`;
  return `not connected for ${span(forMs)}${why}`;
}

/**
 * Whether the connection with the fixed member `peer` was refused. Where a group forms itself, a
 * refusal may come from a stranger that has inherited the address of a dead peer.
 */
export function isRefused(status: ReplicaStatus, peer: NodeId): boolean {
  const contact = contactOf(status, peer);
  if (status.forming !== undefined || contact?.connected !== false) return false;
  return namesRefusal(contact.lostReason);
}

/** What to do about the refused connections with `ids`. */
export function refusalRemedy(ids: readonly NodeId[]): string {
  return (
    `The connection with ${nodes(ids)} was refused: fix the cause that the refusal names, which is ` +
    "also in the logs of the nodes."
  );
}

/** What is left to fixed members that cannot get a majority back. */
export const lostMajorityRemedy: string =
  "If the disks of a majority are gone for good, replacing members cannot help: use quorate recover.";

/** When a connected peer last sent anything. */
export function lastHeard({ heardAgoMs }: PeerContact): string {
  if (heardAgoMs === undefined) return "connected but never heard from";
  return `connected and last heard from ${span(heardAgoMs)} ago`;
}

/** Whether `peer` is being sent a snapshot: it has nothing newer to show until that has arrived. */
export function isSentSnapshot({ snapshots }: ReplicaStatus, peer: NodeId): boolean {
  return snapshots.sending.some((sending) => sending.peer === peer);
}

/** How much of a snapshot its receiver has. */
export function received({ ackedBytes, bytes }: SnapshotSending): string {
  return `${ackedBytes} of ${bytes === 0 ? "an unknown number of" : bytes} bytes`;
}

/** The majorities of a configuration, each with its name: one, or two if it is joint. */
export function majoritiesOf({
  voters,
  votersOutgoing,
}: ConfState): readonly { readonly name: string; readonly voters: readonly NodeId[] }[] {
  if (votersOutgoing.length === 0) return [{ name: "voters", voters }];
  return [
    { name: "incoming voters", voters },
    { name: "outgoing voters", voters: votersOutgoing },
  ];
}

/** The voters of both majorities. */
export function votersIn({ voters, votersOutgoing }: ConfState): readonly NodeId[] {
  return membersOf({ voters, votersOutgoing, learners: [], learnersNext: [], autoLeave: false });
}

/** What to do with nodes that began a group of their own beside the one that they were meant for. */
export function joinRemedy(ids: readonly NodeId[]): string {
  return (
    `If ${nodes(ids)} should have joined a running group: empty the data directory, and start again with ` +
    "--join or `join: true`."
  );
}

/** What to check for members that answer, but make no progress. */
export function stallRemedy(status: ReplicaStatus, ids: readonly NodeId[], ending = ""): string {
  const bytes = Math.max(...ids.map((id) => contactOf(status, id)?.unacknowledgedBytes ?? 0));
  const usual = `the disk and the state machine of ${nodes(ids)}${ending}.`;
  return bytes > 0 ? `${sizeAdvice(bytes)}. If it does, check ${usual}` : `Check ${usual}`;
}
