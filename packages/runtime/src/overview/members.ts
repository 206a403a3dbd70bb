import type { FormingStatus } from "../api/forming.ts";
import type { GroupUpdate, MemberUpdate } from "../api/group-update.ts";
import type { ReplicaStatus } from "../api/status.ts";

/** The statuses that are up to date. */
export function presentStatuses({ members }: GroupUpdate): ReplicaStatus[] {
  return members.flatMap(({ status, silence }) => (status && !silence ? [status] : []));
}

/** Whether `member` runs, as far as anybody can tell. */
export function isUp({ silence, status }: MemberUpdate): boolean {
  if (silence !== undefined) return silence.kind !== "down";
  return status?.state !== "failed" && status?.state !== "closed";
}

/** What the instances that answer say about themselves. */
export function formingStatuses(update: GroupUpdate): (FormingStatus & { readonly id: number })[] {
  return presentStatuses(update).flatMap(({ id, forming }) => (forming ? { id, ...forming } : []));
}
