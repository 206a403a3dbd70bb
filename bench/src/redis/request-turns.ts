import { setTimeout as delay } from "node:timers/promises";
import { at } from "@quorate/scripts/at";
import { carriedLoad } from "@quorate/scripts/carried-load";
import { callAtRate, callInLoops } from "../calling.ts";
import { processorSecondsOf } from "../processor-time.ts";
import type { Audience } from "./audience.ts";
import { type LimiterName, limiterNames } from "./limited-server.ts";
import { summarize, type Summary, summaryOf } from "./loads.ts";
import { sum } from "./rows.ts";
import type { Deployment, Instance } from "./systems.ts";
import { Visitors } from "./visitors.ts";

/** HTTP servers with one kind of limiter. */
export interface Site {
  readonly name: string;
  readonly deployment: Pick<Deployment, "instances" | "pids">;
  readonly limiter: LimiterName;
  /** How long after a request the work for it may go on. */
  readonly lagMs: number;
  readonly audience: Pick<Audience, "nextPath" | "visitCountOf">;
  /** Whether its loads are lowered to what the machine carries. */
  readonly isAdaptive?: boolean;
}

/** What a site has reached in one turn: a value for each figure of the load. */
export interface SiteTurn {
  readonly values: readonly number[];
  readonly failedCount: number;
}

/** Puts a load on a site for about `ms`. */
export type SiteLoad = (site: Site, ms: number) => Promise<SiteTurn>;

const limit = 100;
const clientCounts = { min: 6, max: 3 * 64, speedForMax: 1 };
/** New processes run code that V8 has not compiled yet, so the whole rate can overload two cores of 2 GHz. */
const lightRates = { min: 9, max: 900, speedForMax: 5 };

/** The requests a second that all instances together get under a light load that begins now. */
export async function lightRate(isAdaptive = false): Promise<number> {
  return isAdaptive ? carriedLoad(lightRates) : lightRates.max;
}

/**
 * Measures the requests a second under full load, the microseconds of processor time for each, and the
 * percentages that were answered at once and refused.
 */
export const fullLoad: SiteLoad = async (site, ms) => {
  const clients = site.isAdaptive === true ? await carriedLoad(clientCounts) : clientCounts.max;
  const beforeUs = spentUs(site);
  const steady = await measureSteady(site, 1, (request, onFailure) =>
    callInLoops(() => request(site.audience.nextPath()), {
      clients,
      ms: site.lagMs + ms,
      onFailure,
    }),
  );
  // This time covers the whole turn, so it includes any work with which a system has fallen behind.
  const processorUs = (spentUs(site) - beforeUs) / steady.totalCount;
  const perSecond = (1000 * steady.count) / steady.elapsedMs;
  return { values: [perSecond, processorUs, ...steady.percentages], ...steady };
};

/**
 * Measures the median and the 99th percentile of the wait at the `lightRate`, the processor time, and the
 * percentages that were answered at once and refused. Each visit makes `pageSize` requests at once.
 */
export function lightLoad(pageSize: number): SiteLoad {
  return async (site, ms) => {
    const perSecond = (await lightRate(site.isAdaptive)) / pageSize;
    const isOver = (passedMs: number): boolean => passedMs >= site.lagMs + ms;
    const steady = await measureSteady(site, pageSize, (request, onFailure) => {
      const page = (): Promise<unknown> => {
        const path = site.audience.nextPath();
        return Promise.all(Array.from({ length: pageSize }, () => request(path).catch(onFailure)));
      };
      return callAtRate(page, { perSecond, isOver, tickMs: 1 });
    });
    const { medianMs, p99Ms, count, percentages } = steady;
    return { values: [medianMs, p99Ms, steady.spentUs / count, ...percentages], ...steady };
  };
}

/** The waits and the cost of the requests in the measured part of a turn. */
interface Steady extends Summary {
  readonly elapsedMs: number;
  readonly spentUs: number;
  /** The requests of the whole turn. */
  readonly totalCount: number;
  readonly percentages: readonly [atOnce: number, refused: number];
}

/**
 * Runs `load`, and measures it from `lagMs` after its start. So the measured part takes over as much work
 * from earlier requests as it leaves for later. Resolves when that work is done, too.
 */
async function measureSteady(
  site: Site,
  pageSize: number,
  load: (
    request: (path: string) => Promise<void>,
    onFailure: (error: unknown) => void,
  ) => Promise<unknown>,
): Promise<Steady> {
  const visitors = await visitorsOf(site.deployment.instances, site.limiter);
  const waits: number[] = [];
  let [atOnceCount, refusedCount] = [0, 0];
  const request = async (path: string): Promise<void> => {
    const { allowed, isAtOnce, waitMs } = await visitors.visit(path);
    // Later requests may have overtaken this one, so all that were sent by now count.
    if (!allowed && pageSize * site.audience.visitCountOf(path) <= limit) {
      throw new Error("a visitor was refused below the limit");
    }
    if (!allowed) refusedCount++;
    if (isAtOnce) atOnceCount++;
    waits.push(waitMs);
  };
  const mark = () => ({ ms: performance.now(), us: spentUs(site), count: waits.length });
  const begin = () => {
    [atOnceCount, refusedCount] = [0, 0];
    return mark();
  };
  let [start, end] = [mark(), mark()];
  const answer = await summarize(async (onFailure) => {
    [start, end] = await Promise.all([
      site.lagMs === 0 ? Promise.resolve(start) : delay(site.lagMs).then(begin),
      load(request, onFailure).then(mark),
    ]);
    return waits.slice(start.count);
  });
  visitors.close();
  await delay(site.lagMs);
  const percentOf = (count: number): number => (100 * count) / (end.count - start.count);
  return {
    percentages: [percentOf(atOnceCount), percentOf(refusedCount)],
    elapsedMs: end.ms - start.ms,
    spentUs: end.us - start.us,
    totalCount: waits.length,
    ...summaryOf(answer),
  };
}

/** Has `instances` serve with `limiter`, and returns the clients of their servers. */
export async function visitorsOf(
  instances: readonly Instance[],
  limiter: LimiterName,
): Promise<Visitors> {
  const answers = await Promise.all(
    instances.map((each) => each.ask("serve", limiterNames.indexOf(limiter), limit)),
  );
  return new Visitors(answers.map((answer) => at(answer, 0)));
}

function spentUs({ deployment }: Site): number {
  return 1e6 * sum(deployment.pids.map(processorSecondsOf));
}
