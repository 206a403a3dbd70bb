import {
  type Job,
  type JobOptions,
  jobSettingsOf,
  type JobWork,
  type Store,
} from "@quorate/coordinate";
import { ignoreError, inSection, RaftError, shown } from "@quorate/core";
import { captureContext, jobPlatform } from "@quorate/node";
import { tryDefaultStore } from "./default-store.ts";
import { isBuilding, isReloading } from "./next.ts";
import { onceOpen } from "./once-open.ts";
import { onError, type ScheduledJob, shared } from "./shared.ts";

const thisCopy = {};
const nothing = (): Promise<void> => Promise.resolve();

/**
 * Runs `work` at the times that `cron` describes, each time in one of the processes that schedule
 * the job `name`. This is the method `schedule` of the store that `defaultStore` opens.
 *
 * Throws `invalid_argument` for a wrong argument, and `invalid_options` if the environment names no
 * group. If the store cannot be opened, the error goes to `onError`, and opening is tried again.
 *
 * If a module is evaluated twice, its second call replaces the job of the first. A different job
 * needs a different name.
 *
 * @example
 * ```ts
 * import { schedule } from "quorate";
 *
 * schedule("0 3 * * *", "report", ({ slot }) => console.log(new Date(slot)));
 * ```
 */
export function schedule(cron: string, name: string, work: JobWork, options: JobOptions = {}): Job {
  const platform = { ...jobPlatform(), print: onError };
  const context = captureContext();
  const { report, hasOnError } = jobSettingsOf(platform, [cron, name, work, options], context);
  if (isBuilding()) return { name, stop: nothing, [Symbol.asyncDispose]: nothing };
  const text = `${cron}\n${String(work)}`;
  const earlier = shared.jobs.get(name);
  const isEdit = earlier?.text !== undefined && isReloading();
  if (earlier?.copy === thisCopy && !isEdit) checkRepetition(name, earlier.text === text);
  tryDefaultStore().catch(ignoreError);
  const stopping = new AbortController();
  const begin = async (): Promise<Job | undefined> => {
    await earlier?.stop();
    const start = (store: Store): Job => context(() => store.schedule(cron, name, work, options));
    return onceOpen({ start, report, hasOnError }, stopping.signal);
  };
  const stop = async (): Promise<void> => {
    if (shared.jobs.get(name) === scheduled) shared.jobs.delete(name);
    stopping.abort();
    await (await beginning)?.stop();
  };
  const scheduled: ScheduledJob = { copy: thisCopy, text: undefined, stop };
  shared.jobs.set(name, scheduled);
  // A test runner may have replaced `queueMicrotask`.
  void Promise.resolve().then(() => (scheduled.text = text));
  const beginning = begin();
  return { name, stop, [Symbol.asyncDispose]: stop };
}

/** The names of the jobs whose repetition has caused a warning. */
const repeated = new Set<string>();

/**
 * The same text at a later time comes from a module that was loaded again, or from a slow loop that means
 * several jobs: so it is allowed, but causes a warning. Throws `invalid_argument`.
 */
function checkRepetition(name: string, isSame: boolean): void {
  if (!isSame) {
    const remedy = "use another name, or stop that job first";
    throw new RaftError("invalid_argument", `job ${shown(name)} is scheduled already: ${remedy}`);
  }
  if (repeated.has(name)) return;
  repeated.add(name);
  const message =
    `job ${shown(name)} was scheduled again, and replaces the earlier one: ` +
    "unless its module was reloaded, give each job a name of its own";
  onError(inSection("a-job-did-not-run", new RaftError("invalid_argument", message)));
}
