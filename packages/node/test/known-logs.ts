import type { ReplicaMembers } from "@quorate/runtime";
import { until } from "./until.ts";

/**
 * Waits until a new group has recorded the log of each founder. That is a change of members, after which a
 * durable state machine can take no snapshot until the next command.
 */
export function untilLogsAreKnown(replica: { readonly members: ReplicaMembers }): Promise<void> {
  return until("the group knows all logs", () =>
    replica.members.list().members.every(({ incarnation }) => incarnation !== undefined),
  );
}
