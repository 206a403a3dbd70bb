import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "rolldown";
import type { Figure } from "../figure.ts";
import { inSteps } from "../progress.ts";

/** What is counted for each host, by its name in the simulator, with its unit. */
const kinds = {
  copies: ["copies", "copies"],
  heldEntries: ["entries in their logs", "entries"],
  appliedEntries: ["entries applied", "/s"],
  syncs: ["syncs", "/s"],
  groupFrames: ["frames sent for groups", "/s"],
  groupBytes: ["bytes sent for groups", "B/s"],
  frames: ["all frames sent, with liveness and the catalog", "/s"],
  bytes: ["all bytes sent, with liveness and the catalog", "B/s"],
  catalogRecords: ["groups in the catalog", "groups"],
} as const;

type CountWork = (load: {
  hostCount: number;
  groupCount: number;
  writeCount: number;
}) => Promise<readonly Record<string, number>[]>;

/** Counts the work of each host for the same groups and writes, beside a share of 1/n of that of three. */
export async function measureSpread(dir: string, isQuick: boolean): Promise<Figure[]> {
  const countWork = await loadSimulator(dir);
  const hostCounts = isQuick ? [3, 9] : [3, 9, 27, 81];
  const load = { groupCount: isQuick ? 9 : 81, writeCount: 10 };
  const runs = [];
  for (const hostCount of inSteps(hostCounts)) runs.push(await countWork({ ...load, hostCount }));
  const figures: Figure[] = [];
  for (const [kind, [what, unit]] of Object.entries(kinds)) {
    let total: number | undefined;
    for (const hosts of runs) {
      const counts = hosts.map((host) => host[kind] ?? 0);
      const sum = counts.reduce((a, b) => a + b);
      total ??= sum;
      figures.push({
        group: "costs",
        name: `mean of ${hosts.length} hosts with ${load.groupCount} groups: ${what}`,
        value: sum / hosts.length,
        unit,
        spread: [Math.min(...counts), Math.max(...counts)],
        floor: { name: "1/n", value: total / hosts.length },
        better: "less",
      });
    }
  }
  return figures;
}

/** The counts are not published, so they are built from source. */
async function loadSimulator(dir: string): Promise<CountWork> {
  const file = join(dir, "counts.mjs");
  await build({
    input: "packages/sim/test/host-counts.ts",
    platform: "node",
    tsconfig: false,
    resolve: { conditionNames: ["@quorate/source", "node", "default"] },
    checks: { bundlerTimings: false },
    output: { file, codeSplitting: false },
  });
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- no declarations are built for it
  const built = (await import(pathToFileURL(file).href)) as { countWork: CountWork };
  return built.countWork;
}
