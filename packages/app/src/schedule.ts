import { setTimeout as sleep } from "node:timers/promises";
import { type Job, type JobOptions, jobSettingsOf, type JobWork } from "@quorate/coordinate";
import { hasCode, RaftError } from "@quorate/core";
import { jobPlatform } from "@quorate/node";
import { onError, tryDefaultStore } from "./default-store.ts";

const names = new Set<string>();

/**
 * Runs `work` at the times of `cron`, in one of all the processes that schedule `name`: `schedule` of the
 * `defaultStore`. Throws `invalid_argument`, and `invalid_options` unless the environment names a group. If
 * the store cannot be opened, that goes to `onError`, and it is tried again.
 *
 * @example
 * ```ts
 * import { schedule } from "quorate";
 *
 * schedule("0 3 * * *", "report", ({ slot }) => console.log(new Date(slot)));
 * ```
 */
export function schedule(cron: string, name: string, work: JobWork, options: JobOptions = {}): Job {
  const { report } = jobSettingsOf({ ...jobPlatform(), print: onError }, [
    cron,
    name,
    work,
    options,
  ]);
  if (names.has(name)) {
    throw new RaftError("invalid_argument", `job "${name}" is scheduled already: use another name`);
  }
  tryDefaultStore().catch(() => {});
  names.add(name);
  const stopping = new AbortController();
  const { signal } = stopping;
  const begin = async (): Promise<Job | undefined> => {
    for (let reported = ""; !signal.aborted;) {
      try {
        const store = await tryDefaultStore();
        return signal.aborted ? undefined : store.schedule(cron, name, work, options);
      } catch (error) {
        if (error instanceof RaftError && error.code === "closed") break;
        // A process too many stands by, which is in order.
        if (!hasCode(error, "locked") && String(error) !== reported) report(error);
        reported = String(error);
        await sleep(hasCode(error, "locked") ? 500 : 5000, undefined, { signal }).catch(() => {});
      }
    }
    return undefined;
  };
  // From then on, the store knows the name.
  const beginning = begin().finally(() => signal.aborted || names.delete(name));
  const stop = async (): Promise<void> => {
    if (!signal.aborted) names.delete(name);
    stopping.abort();
    await (await beginning)?.stop();
  };
  return { name, stop, [Symbol.asyncDispose]: stop };
}
