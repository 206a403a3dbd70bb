import { isJoint, type NodeId } from "@quorate/core";
import type { ReplicaStatus } from "@quorate/runtime";

/** A process, as far as the checker of voters knows it. */
interface Process {
  readonly name: string;
  readonly origin: string;
  /** Undefined until it is ready. */
  readonly status: ReplicaStatus | undefined;
}

/** L10: what keeps these processes from being one group with the wanted voters; undefined if nothing. */
export function problemOf(processes: readonly Process[]): string | undefined {
  const ids: NodeId[] = [];
  let leader: ReplicaStatus | undefined;
  for (const { name, status } of processes) {
    if (status === undefined || (status.forming?.phase ?? "joined") !== "joined") {
      return `${name} has not joined`;
    }
    if (status.role === "leader") leader = status;
    ids.push(status.id);
  }
  if (new Set(processes.map(({ origin }) => origin)).size > 1) return "there are two groups";
  if (leader === undefined || isJoint(leader.confState)) return "the group is changing";
  const { voters, learners } = leader.confState;
  const outsider = ids.find((id) => !voters.includes(id) && !learners.includes(id));
  if (outsider !== undefined) return `node ${outsider} is no member`;
  const wanted = ids.length >= 5 ? 5 : Math.min(3, ids.length);
  const living = voters.filter((id) => ids.includes(id));
  // Voters that have only fallen silent are not removed below three.
  if (living.length === wanted && voters.length <= Math.max(3, wanted)) return undefined;
  return `of the nodes ${ids.join()}, ${wanted} should vote, and ${voters.join()} do`;
}
