import { Machines } from "@quorate/scripts/machines";
import { ProcessGroup } from "@quorate/scripts/processes";
import { releaseOf, unpackRelease } from "@quorate/scripts/released";
import type { Figure } from "../figure.ts";
import { type PeerFigures, reasonOf } from "../peers/peer-figures.ts";
import type { Build } from "../redis/systems.ts";
import { buildsOf, unpackWithThread } from "./builds.ts";
import { measureEngine } from "./engine.ts";
import { measureOnSlowSyncs, storeLoads } from "./slow-syncs.ts";

/** What `--releases` measures. */
export interface ReleasesPlan {
  /** Some of `releaseLoads`. */
  readonly only: readonly string[];
  readonly against: Build | undefined;
  readonly isQuick: boolean;
}

/** The words by which `--only` chooses loads. */
export const releaseLoads: readonly string[] = ["engine", ...Object.keys(storeLoads)];

const engineBaseline = "0.3.0";
/** This is the last release whose stores had no threads for files. */
const storeBaseline = "0.7.0";

/** Measures this checkout in turns with releases. Where no disk can be slowed, the store's loads are missing. */
export async function measureReleases(dir: string, plan: ReleasesPlan): Promise<PeerFigures> {
  const { only, against, isQuick } = plan;
  const words = releaseLoads.filter((word) => only.includes(word));
  const sharesOf = (word: string) =>
    [words.indexOf(word) / words.length, (words.indexOf(word) + 1) / words.length] as const;
  const figures: Figure[] = [];
  if (words.includes("engine")) {
    const unpack = (version: string): string => unpackRelease(releaseOf(version), dir);
    const builds = buildsOf(engineBaseline, unpack, against);
    figures.push(...(await measureEngine(dir, builds, isQuick, sharesOf("engine"))));
  }
  const loads = Object.entries(storeLoads).filter(([word]) => words.includes(word));
  if (loads.length === 0) return { figures, missing: [] };
  try {
    await ProcessGroup.with((processes) => Machines.create(processes, 1));
  } catch (error) {
    const reason = `slow disks need Linux, gcc, iproute2 and user namespaces: ${reasonOf(error)}`;
    return { figures, missing: loads.map(([name]) => ({ name, reason })) };
  }
  const builds = buildsOf(storeBaseline, (version) => unpackWithThread(version, dir), against);
  for (const [word, load] of loads) {
    figures.push(...(await measureOnSlowSyncs(dir, load, builds, isQuick, sharesOf(word))));
  }
  return { figures, missing: [] };
}
