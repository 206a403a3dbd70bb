import type { Figure } from "../figure.ts";
import { figureBeside } from "../peers/peer-figures.ts";
import { withHosts } from "./hosts.ts";
import { killAndStart, watchIdle } from "./trials.ts";

/** Measures three hosts on loopback, each with a copy of every group: while idle, and when one is killed. */
export function measureHosts(dir: string, isQuick: boolean): Promise<Figure[]> {
  const [groups, seconds] = isQuick ? [100, 1] : [1000, 20];
  return withHosts(groups, dir, async (hosts) => {
    const idle = await watchIdle(hosts, seconds);
    const { killSeconds, startSeconds } = await killAndStart(hosts, groups);
    const rows = [
      ["processor time", "% of a core", idle.map(({ corePercent }) => corePercent)],
      ["memory", "MiB", idle.map(({ memoryBytes }) => memoryBytes / 2 ** 20)],
      ["disk", "MiB", idle.map(({ diskBytes }) => diskBytes / 2 ** 20)],
      ["kill, until all groups serve", "s", [killSeconds]],
      ["start, until all groups serve", "s", [startSeconds]],
    ] as const;
    return rows.map(([what, unit, samples]) => {
      const name = `${groups} idle groups, a host's ${what}`;
      return figureBeside(
        { group: "costs", name, unit, better: "less" },
        Number,
        { name, samples },
        [],
      );
    });
  });
}
