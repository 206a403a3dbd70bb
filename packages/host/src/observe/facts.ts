import { type NodeId, none, quorum } from "@quorate/core";
import type { GroupId } from "../api/ids.ts";
import type { HostStatus } from "../api/status.ts";
import type { Damage } from "./damage.ts";

/** What the catalog and the copies here say, at one moment. All of it is cheap to read. */
export interface HostFacts {
  readonly id: NodeId;
  readonly hosts: readonly Omit<HostStatus["hosts"][number], "copies" | "leaders" | "moves">[];
  readonly groups: readonly GroupFacts[];
}

/** One group. */
export interface GroupFacts extends Omit<HostStatus["groups"][number], "isMoving"> {
  readonly id: GroupId;
  /** The name that the program gave: that of the group, or of all its shards. */
  readonly set: string;
  /** Whether this host should have a copy, and has none open. */
  readonly lacksCopy: boolean;
  /** The hosts whose copies vote, or did before the move. */
  readonly voters: readonly NodeId[];
  /** The hosts whose copies have lost their logs, and those that say that they cannot run one. */
  readonly lost: readonly NodeId[];
  readonly declined: readonly NodeId[];
  /** How many copies it should have. */
  readonly wantedCount: number;
  /** Whether the program has chosen its hosts. */
  readonly isPinned: boolean;
  readonly move: MoveFacts | undefined;
  /** For how long the copy here has been unclaimed, in milliseconds. */
  readonly waitedMs: number;
  /** Why the copy here has failed. */
  readonly failure: Error | undefined;
  /** Present if that failure lies in what the copy has stored. */
  readonly damage: Damage | undefined;
}

/** The hosts between which a copy moves. `from` is `none` if the group grows, and `to` if it shrinks. */
interface MoveFacts {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly isOverdue: boolean;
}

/** How many more of `voters` may fail: negative if too few are left already. */
export function spareOf(voters: readonly NodeId[], down: ReadonlySet<NodeId>): number {
  return voters.filter((id) => !down.has(id)).length - quorum(voters.length);
}

/** The hosts that are not heard. */
export function downIn({ hosts }: HostFacts): ReadonlySet<NodeId> {
  return new Set(hosts.filter(({ isAlive }) => !isAlive).map(({ id }) => id));
}

/** Sums the groups up by host. */
export function hostStatusOf({ id, hosts, groups }: HostFacts): HostStatus {
  const sums = new Map(
    hosts.map((host) => [host.id, { ...host, copies: 0, leaders: 0, moves: 0 }]),
  );
  const count = (host: NodeId, what: "copies" | "leaders" | "moves"): void => {
    const sum = sums.get(host);
    if (sum !== undefined) sum[what] += 1;
  };
  for (const { hosts: holders, leader, move } of groups) {
    for (const host of holders) count(host, "copies");
    count(leader, "leaders");
    count(move?.from ?? none, "moves");
    count(move?.to ?? none, "moves");
  }
  return {
    id,
    hosts: [...sums.values()],
    groups: groups.map(({ id: group, name, hosts: holders, leader, move, state }) => {
      return { id: group, name, hosts: holders, leader, isMoving: move !== undefined, state };
    }),
  };
}
