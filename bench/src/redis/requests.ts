import { at } from "@quorate/core";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Figure, PeerValue } from "../figure.ts";
import { inSteps } from "../progress.ts";
import { Samples } from "../samples.ts";
import { tolerance } from "./limited-server.ts";
import {
  type Audience,
  flood,
  fullLoad,
  lightLoad,
  type Site,
  type SiteLoad,
  type SiteTurn,
} from "./request-turns.ts";
import { sum } from "./rows.ts";
import { plainName, quorateSystem, redisSystems } from "./systems.ts";

/** A figure of a load. Its target is how many times as good as plain Redis the tolerant limit must be. */
type Column = readonly [name: string, unit: string, ratioMin?: number];

/** A load, with the figures that it gives. */
interface Part {
  readonly load: SiteLoad;
  readonly audience: Audience;
  readonly columns: readonly Column[];
  readonly roundCount?: number;
}

/** The name of the servers with an exact `rateLimit`. */
export const exactName = "exact";
/** The name of the servers whose `rateLimit` has a tolerance. */
export const tolerantName: string = `tolerance ${tolerance}`;

/**
 * Measures HTTP servers that limit each request. The value of a figure is that of the tolerant limit, and
 * the other limiters are its peers. Without the program `redis`, only Quorate's limiters are measured.
 * The progress is reported between the two `shares`.
 */
export function measureRequests(
  dir: string,
  redis: string | undefined,
  ms: number,
  shares: readonly [from: number, to: number],
): Promise<Figure[]> {
  return ProcessGroup.with(async (processes) => {
    const quorate = quorateSystem({ name: "Quorate" });
    const isQuick = ms < 1000;
    const lagMs = Math.min(200, ms / 2);
    const [tolerant, exact] = [
      await quorate.start(processes, dir),
      await quorate.start(processes, dir),
    ];
    const sites: Site[] = [
      // A tolerant limit sends its counts up to five seconds later. A quick look leaves that work out.
      {
        name: tolerantName,
        deployment: tolerant,
        limiter: "tolerant",
        ...(isQuick ? { lagMs } : { lagMs: 5200, periodMs: 5000 }),
      },
      { name: exactName, deployment: exact, limiter: "exact", lagMs },
    ];
    if (redis !== undefined) {
      const deployment = await at(redisSystems(redis), 0).start(processes, dir);
      const bare = { ...deployment, pids: deployment.instances.map(({ pid }) => pid) };
      sites.push(
        { name: plainName, deployment, limiter: "redis", lagMs },
        { name: "no limiter", deployment: bare, limiter: "none", lagMs },
      );
    }
    const figures: Figure[] = [];
    for (const part of inSteps(newParts(isQuick), ...shares)) {
      figures.push(...(await measurePart(part, sites, ms)));
    }
    return figures;
  });
}

function newParts(isQuick: boolean): Part[] {
  let number = 0;
  const known = { limit: 1e6, nextPath: () => `/known/${number++ % 1000}` };
  // Like addresses, these keys are scattered, which costs the store more than consecutive ones.
  const fresh = { limit: 1000, nextPath: () => `/new/${Math.imul(number++, 0x9e3779b1) >>> 0}` };
  const partsOf = (who: string, audience: Audience, hasTargets: boolean): Part[] => {
    const column = (name: string, unit: string, ratioMin?: number): Column =>
      hasTargets && ratioMin !== undefined
        ? [`${who}: ${name}`, unit, ratioMin]
        : [`${who}: ${name}`, unit];
    const full = [column("requests", "/s", 1.1), column("processor time at full load", "µs")];
    const light = [
      column("median wait at 900 a second", "ms", 5),
      column("99th percentile of that wait", "ms"),
      column("processor time at 900 a second", "µs", 1),
    ];
    return [
      // A machine's speed can vary by more than these rates differ, so three rounds cannot judge the target.
      { load: fullLoad, audience, columns: full, ...(hasTargets && !isQuick && { roundCount: 9 }) },
      { load: lightLoad, audience, columns: light },
    ];
  };
  return [
    ...partsOf("1,000 visitors", known, true),
    ...partsOf("new visitors", fresh, false),
    { load: flood, audience: fresh, columns: [["a limit of 1,000 lets pass", "of 2,000"]] },
  ];
}

async function measurePart(
  { load, audience, columns, roundCount = 3 }: Part,
  sites: readonly Site[],
  ms: number,
): Promise<Figure[]> {
  const field = sites.map((site) => ({ site, turns: new Array<SiteTurn>() }));
  for (const { site, turns } of field) {
    // Only a full load makes enough calls for V8 to compile the path of a limiter, so it warms up longer.
    turns.push(await load(site, audience, load === fullLoad ? 2 * ms : ms / 2));
  }
  for (let round = 0; round < roundCount; round++) {
    // Another site goes first in each round.
    for (const place of field.keys()) {
      const { site, turns } = at(field, (round + place) % field.length);
      const { periodMs = ms } = site;
      turns.push(await load(site, audience, Math.ceil(ms / periodMs) * periodMs));
    }
  }
  return columns.map(([name, unit, ratioMin], column): Figure => {
    const all = field.map(({ site, turns }): PeerValue => {
      // Of the turn that warms up, only the failed requests count.
      const { median, min, max } = new Samples(
        turns.slice(1).map(({ values }) => at(values, column)),
      );
      return {
        name: site.name,
        value: median,
        spread: [min, max],
        failedCount: sum(turns.map(({ failedCount }) => failedCount)),
        ...(site.name === plainName && ratioMin !== undefined && { ratioMin }),
      };
    });
    const better = unit === "/s" ? "more" : "less";
    return { ...at(all, 0), group: "requests", name, unit, better, peers: all.slice(1) };
  });
}
