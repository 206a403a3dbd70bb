import { setTimeout as delay } from "node:timers/promises";
import { at } from "@quorate/core";
import { callAtRate, callInLoops } from "../calling.ts";
import { processorSecondsOf } from "../processor-time.ts";
import { type LimiterName, limiterNames } from "./limited-server.ts";
import { summarize, type Summary, summaryOf } from "./loads.ts";
import { sum } from "./rows.ts";
import type { Deployment } from "./systems.ts";
import { Visitors } from "./visitors.ts";

/** Three HTTP servers with one kind of limiter. */
export interface Site {
  readonly name: string;
  readonly deployment: Pick<Deployment, "instances" | "pids">;
  readonly limiter: LimiterName;
  /** How long after a request the work for it may go on. */
  readonly lagMs: number;
  /** If the site does its work at intervals, a measurement lasts a multiple of this time. */
  readonly periodMs?: number;
}

/** Who sends the requests. None of these visitors reaches the limit. */
export interface Audience {
  readonly limit: number;
  nextPath(): string;
}

/** What a site has reached in one turn: a value for each figure of the load. */
export interface SiteTurn {
  readonly values: readonly number[];
  readonly failedCount: number;
}

/** Puts a load on a site for about `ms`. */
export type SiteLoad = (site: Site, audience: Audience, ms: number) => Promise<SiteTurn>;

const clients = 3 * 64;

/** Measures the requests a second under full load, and the microseconds of processor time for each. */
export const fullLoad: SiteLoad = async (site, audience, ms) => {
  const visitors = await visitorsOf(site, audience.limit);
  const beforeUs = spentUs(site);
  const steady = await measureSteady(site, visitors, audience, (call, onFailure) =>
    callInLoops(call, { clients, ms: site.lagMs + ms, onFailure }),
  );
  // This time covers the whole turn, so it includes any work with which a system has fallen behind.
  const processorUs = (spentUs(site) - beforeUs) / steady.totalCount;
  return { values: [(1000 * steady.count) / steady.elapsedMs, processorUs], ...steady };
};

/** Measures the median and the 99th percentile of the wait at 900 a second, and the processor time. */
export const lightLoad: SiteLoad = async (site, audience, ms) => {
  const visitors = await visitorsOf(site, audience.limit);
  const isOver = (passedMs: number): boolean => passedMs >= site.lagMs + ms;
  const steady = await measureSteady(site, visitors, audience, (call, onFailure) =>
    callAtRate(call, { perSecond: 900, isOver, tickMs: 1, onFailure }),
  );
  return { values: [steady.medianMs, steady.p99Ms, steady.spentUs / steady.count], ...steady };
};

/** Counts the requests that pass when one visitor sends twice as many as the limit allows. */
export const flood: SiteLoad = async (site, audience) => {
  const visitors = await visitorsOf(site, audience.limit);
  const [count = 0, failedCount = 0] = await summarize(async (onFailure) => {
    // Other visitors come first, since a tolerant limiter is exact for a moment after a pause.
    const other = (): Promise<unknown> => visitors.visit(audience.nextPath());
    await callInLoops(other, { clients: 3, ms: site.lagMs, onFailure });
    const path = audience.nextPath();
    const passed: number[] = [];
    let leftCount = 2 * audience.limit;
    const client = async (): Promise<void> => {
      while (leftCount-- > 0) {
        const visit = await visitors.visit(path).catch(onFailure);
        if (visit?.allowed === true) passed.push(visit.waitMs);
      }
    };
    await Promise.all(Array.from({ length: clients }, client));
    return passed;
  });
  visitors.close();
  return { values: [count], failedCount };
};

/** The waits and the cost of the requests in the measured part of a turn. */
interface Steady extends Summary {
  readonly elapsedMs: number;
  readonly spentUs: number;
  /** The requests of the whole turn. */
  readonly totalCount: number;
}

/**
 * Runs `load`, and measures it from `lagMs` after its start. So the measured part takes over as much work
 * from earlier requests as it leaves for later. Resolves when that work is done, too.
 */
async function measureSteady(
  site: Site,
  visitors: Visitors,
  audience: Audience,
  load: (call: () => Promise<void>, onFailure: (error: unknown) => void) => Promise<unknown>,
): Promise<Steady> {
  const waits: number[] = [];
  const call = async (): Promise<void> => {
    const { allowed, waitMs } = await visitors.visit(audience.nextPath());
    if (!allowed) throw new Error("a visitor was refused below the limit");
    waits.push(waitMs);
  };
  const mark = () => ({ ms: performance.now(), us: spentUs(site), count: waits.length });
  let [start, end] = [mark(), mark()];
  const answer = await summarize(async (onFailure) => {
    [start, end] = await Promise.all([
      delay(site.lagMs).then(mark),
      load(call, onFailure).then(mark),
    ]);
    return waits.slice(start.count);
  });
  visitors.close();
  await delay(site.lagMs);
  return {
    elapsedMs: end.ms - start.ms,
    spentUs: end.us - start.us,
    totalCount: waits.length,
    ...summaryOf(answer),
  };
}

async function visitorsOf(site: Site, limit: number): Promise<Visitors> {
  const answers = await Promise.all(
    site.deployment.instances.map((each) =>
      each.ask("serve", limiterNames.indexOf(site.limiter), limit),
    ),
  );
  return new Visitors(answers.map((answer) => at(answer, 0)));
}

function spentUs({ deployment }: Site): number {
  return 1e6 * sum(deployment.pids.map(processorSecondsOf));
}
