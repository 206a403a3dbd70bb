// Where copies, leaders and directories must be in a cluster without any trouble.
import { membersOf, type NodeId } from "@quorate/core";
import { type CatalogState, directoryOf, type GroupRecord, hostOf } from "@quorate/host";
import type { Cluster } from "./cluster.ts";
import type { Problem } from "./recovery.ts";

/** Every group is as the catalog says, on enough hosts, and no move would make things more even. */
export function problemOfPlacement(cluster: Cluster, catalog: CatalogState): Problem | undefined {
  const takers = cluster.born.filter((id) => !catalog.drains.has(id));
  const records = [...catalog.groups.values()];
  const copiesOn = (host: NodeId): number =>
    records.filter((r) => hostsOf(r).includes(host)).length;
  const ledBy = (host: NodeId): number => records.filter(({ leader }) => leader === host).length;
  for (const record of records) {
    const { id, named, copies, move, leader } = record;
    const group = cluster.group(id);
    const hosts = hostsOf(record);
    const others = takers.filter((host) => !hosts.includes(host));
    const { confState } = group.checker;
    const demands = {
      "is moving": move === undefined,
      "has too few copies, or too many": hosts.length === Math.min(named.copies, takers.length),
      "has a copy on a host that takes none": hosts.every((host) => takers.includes(host)),
      "has other members than copies":
        confState?.learners.length === 0 &&
        String(membersOf(confState).toSorted(ascending)) ===
          String(copies.map(({ node }) => node).sort(ascending)),
      "is open where it has no copy": group.copies.length === copies.length,
      "could move to a host with fewer copies":
        named.hosts.length > 0 ||
        Math.max(...hosts.map(copiesOn)) - Math.min(...others.map(copiesOn)) < 2,
      "could be led by a host that leads fewer": ledBy(leader) - Math.min(...hosts.map(ledBy)) < 2,
      "is not led where it should be": group.hasChosenLeader || group.leaders.includes(leader),
    };
    const [unmet] = Object.entries(demands).find(([, holds]) => !holds) ?? [];
    if (unmet !== undefined) {
      return ["not-placed", `group ${id} ${unmet}: ${JSON.stringify(record)}`];
    }
  }
  return undefined;
}

/** No host has a directory but those of the catalog and of its copies. */
export async function problemOfDirectories(
  cluster: Cluster,
  { groups }: CatalogState,
): Promise<Problem | undefined> {
  const needed = [...groups.values()].flatMap(({ id, copies }) => {
    return copies.map(({ node }) => directoryOf(id, node));
  });
  for (const id of cluster.born) {
    const names = await cluster.host(id).directories.root.list();
    const left = names.find((name) => name !== "catalog" && !needed.includes(name));
    if (left !== undefined) return ["not-removed", `host ${id} has the directory ${left}`];
  }
  return undefined;
}

function hostsOf({ copies }: GroupRecord): NodeId[] {
  return copies.map(({ node }) => hostOf(node));
}

function ascending(a: number, b: number): number {
  return a - b;
}
