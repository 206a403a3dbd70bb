import type { NodeId } from "@quorate/core";
import { UnfakedClock } from "@quorate/node";
import { type AbortSignalLike, checkWanted, type Replica, Scope } from "@quorate/runtime";

/** The members according to what is committed in the log, once that is applied, which needs no other node. */
export async function loggedMembers(
  replica: Pick<Replica<never, unknown>, "status" | "members">,
  signal?: AbortSignalLike,
): Promise<NodeId[]> {
  const scope = new Scope(new UnfakedClock());
  let status = replica.status();
  const { commitIndex } = status;
  while (status.appliedIndex < commitIndex && status.state === "running") {
    await scope.sleep(2);
    checkWanted(signal);
    status = replica.status();
  }
  return replica.members.list().members.map(({ id }) => id);
}
