import { assert } from "@quorate/core";
import { partsOf } from "@quorate/host";
import { Draw } from "../src/engine/draw.ts";
import { Cluster } from "./services/hosts/cluster.ts";
import type { HostComputer, Work } from "./services/hosts/computer.ts";
import { demandRecovery } from "./services/hosts/demands.ts";
import { calmClusterPlan } from "./services/hosts/plan.ts";

/** What one host does in a second, and what it holds afterwards. */
export interface HostCounts extends Work {
  readonly copies: number;
  /** The entries in the logs of its copies. */
  readonly heldEntries: number;
  /** The groups that its catalog describes. */
  readonly catalogRecords: number;
}

/** A cluster, and its load. */
export interface CountedLoad {
  readonly hostCount: number;
  /** Each has three copies. */
  readonly groupCount: number;
  /** How many writes of 16 bytes each group gets, each at any host. */
  readonly writeCount: number;
}

/** The writes are spread over this much of the second, which leaves time for their answers. */
const writingUs = 900_000;

/** Runs a cluster without faults, with the default timeouts, and counts for each host. */
export async function countWork(load: CountedLoad): Promise<HostCounts[]> {
  const specs = [{ name: "shards", count: load.groupCount, copies: 3 }];
  const given = { nodes: load.hostCount, tickMs: 100, deadConnectionMs: 5000 };
  const cluster = new Cluster(calmClusterPlan(specs, given), undefined);
  const draw = new Draw(cluster.plan.seed, 66);
  const groups = await demandRecovery(cluster);
  for (const computer of cluster.computers) computer.forgetWork();
  let answerCount = 0;
  for (const group of groups) {
    const write = (): void => {
      const { replica } = group.host(draw.pick(cluster.founders));
      replica?.propose(new Uint8Array(16).fill(1)).then(
        () => (answerCount += 1),
        (error: unknown) => cluster.broken(error),
      );
    };
    for (let left = load.writeCount; left > 0; left--) {
      cluster.timeline.add(draw.below(writingUs), "call", write);
    }
  }
  await cluster.pass(1000);
  assert(answerCount === load.groupCount * load.writeCount, "all writes are answered in time");
  return cluster.computers.map(countsOf);
}

function countsOf({ host, work }: HostComputer): HostCounts {
  assert(host !== undefined, "a host without faults runs");
  const { catalog, copies } = partsOf(host);
  const ids = [...catalog.state.groups.keys()];
  const statuses = ids.flatMap((id) => copies.find(id)?.copy?.status() ?? []);
  return {
    ...work,
    copies: statuses.length,
    heldEntries: statuses.reduce(
      (sum, { firstIndex, last }) => sum + last.index - firstIndex + 1,
      0,
    ),
    catalogRecords: ids.length,
  };
}
