import process from "node:process";
import { setImmediate } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import { messageOf } from "@quorate/core";
import type { RunReport } from "@quorate/sim";
import { runSeed, shrinkSeed } from "./level.ts";
import type { Simulations, Subject } from "./settings.ts";

/** The task of one worker of a campaign: every `step`-th seed from `first`. */
export interface WorkerTask {
  readonly subject: Subject;
  readonly first: number;
  readonly step: number;
  /** The last seed; may be infinite. */
  readonly last: number;
  /** Seeds to skip. */
  readonly without: ReadonlySet<number>;
  /** When to stop, in milliseconds since 1970; may be infinite. */
  readonly deadline: number;
  /** For how many failures to look for the smallest scenario. */
  readonly shrinkCountMax: number;
}

/** What a worker has done since its last report. */
export interface WorkerNews {
  runCount: number;
  eventCount: number;
  tickCount: number;
  readonly coverage: Map<string, number>;
  /** Seeds that failed, and why. */
  readonly failures: { readonly seed: number; readonly message: string }[];
  /** The smallest scenarios of seeds that failed. */
  readonly scenarios: { readonly seed: number; readonly text: string }[];
}

/** How often a worker reports, in milliseconds. */
const newsPeriodMs = 250;

/** Runs seeds until the task is done. */
async function work(
  simulations: Simulations,
  task: WorkerTask,
  tell: (news: WorkerNews) => void,
): Promise<void> {
  const { subject, first, step, last, deadline } = task;
  let shrinksLeft = task.shrinkCountMax;
  let news = noNews();
  let told = Date.now();
  const tellAll = (): void => {
    tell(news);
    news = noNews();
    told = Date.now();
  };
  for (let seed = first; seed <= last && Date.now() < deadline; seed += step) {
    if (task.without.has(seed)) continue;
    news.runCount += 1;
    try {
      const { eventCount, tickCount, coverage } = await runAlone(simulations, subject, seed);
      news.eventCount += eventCount;
      news.tickCount += tickCount;
      for (const [kind, count] of coverage) {
        news.coverage.set(kind, (news.coverage.get(kind) ?? 0) + count);
      }
    } catch (error) {
      const message = messageOf(error);
      news.failures.push({ seed, message });
      // What follows takes a long time.
      tellAll();
      const text = shrinksLeft > 0 ? await shrinkSeed(simulations, subject, seed) : undefined;
      shrinksLeft -= 1;
      if (text !== undefined) news.scenarios.push({ seed, text });
    }
    if (Date.now() >= told + newsPeriodMs || news.scenarios.length > 0) tellAll();
  }
  tellAll();
}

/** Unhandled rejections of the current run. */
const strays: unknown[] = [];

/** Runs one seed, and waits until the process has reported every unhandled rejection. */
async function runAlone(
  simulations: Simulations,
  subject: Subject,
  seed: number,
): Promise<RunReport> {
  strays.length = 0;
  const report = await runSeed(simulations, subject, seed);
  await setImmediate();
  const [stray] = strays;
  if (stray === undefined) return report;
  const what = stray instanceof Error ? stray.message : typeof stray;
  throw new Error(`seed ${seed}: unhandled rejection: ${what}`);
}

function noNews(): WorkerNews {
  const counts = { runCount: 0, eventCount: 0, tickCount: 0 };
  return { ...counts, coverage: new Map(), failures: [], scenarios: [] };
}

/** Makes this thread carry out the task that a campaign has started it with. */
export function workForCampaign(simulations: Simulations): void {
  const port = parentPort;
  if (port === null) return;
  process.on("unhandledRejection", (error) => strays.push(error));
  // eslint-disable-next-line typescript/no-unsafe-type-assertion -- Only the campaign starts workers.
  const task = workerData as WorkerTask;
  work(simulations, task, (news) => port.postMessage(news)).catch((error: unknown) => {
    // Ends the thread. As a rejection, it would be taken for a stray.
    queueMicrotask(() => {
      throw error;
    });
  });
}
