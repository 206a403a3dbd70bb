import { shown } from "@quorate/core";
import type { Context } from "@quorate/runtime";
import { checkChoice, checkWhole } from "@quorate/store";
import { checkFields, invalid } from "../front/checks.ts";
import type { JobPlatform, SlotAfter } from "../front/platform.ts";
import { checkCronLength, daysWarning, stepWarning, withDays } from "./expression.ts";
import type { JobOptions, JobWork } from "./job.ts";
import { zoneWarning } from "./zones.ts";

/** A job as one process has defined it. */
export interface JobSettings {
  readonly name: string;
  readonly process: string;
  readonly cron: string;
  readonly timezone: string;
  readonly slotAfter: SlotAfter;
  /** Warnings about parts of the expression or the time zone that may not mean what they seem to. */
  readonly warnings: readonly string[];
  readonly work: JobWork;
  /** The context of the call of `schedule`. */
  readonly context: Context;
  readonly overlap: "wait" | "skip" | "allow";
  readonly retries: number;
  readonly retryDelayMs: number;
  readonly lateMsMax: number;
  readonly catchUp: boolean;
  readonly timeoutMs: number | undefined;
  readonly ttlMs: number;
  /** Whether `report` goes to an `onError` of this job. */
  readonly hasOnError: boolean;
  /** Passes an error to the job's `onError`, or prints it if there is none. Never throws. */
  readonly report: (error: unknown, slot?: number) => void;
}

/** The arguments of `schedule`. */
export type JobDefinition = [cron: string, name: string, work: JobWork, options?: JobOptions];

/** Checks a definition that was given in `context`, and adds the defaults. Throws `invalid_argument`. */
export function jobSettingsOf(
  platform: JobPlatform,
  definition: JobDefinition,
  context: Context = (work) => work(),
): JobSettings {
  const [given, name, work, options = {}] = definition;
  if (typeof given !== "string" || typeof name !== "string" || typeof work !== "function") {
    throw invalid(
      'give an expression, a name and a function: schedule("0 3 * * *", "report", work)',
    );
  }
  if (!/^[^\p{Cc}\p{Surrogate}]{1,80}$/u.test(name)) {
    throw invalid(`the name of a job must have 1 to 80 printable characters: got ${shown(name)}`);
  }
  checkFields("the options of schedule", options, {
    timezone: "other",
    days: "other",
    overlap: "other",
    retries: "whole",
    retryDelayMs: "whole",
    lateMsMax: "other",
    catchUp: "boolean",
    timeoutMs: "positive",
    ttlMs: "other",
    onError: "other",
  });
  const { timezone = "UTC", overlap = "wait", onError = platform.print } = options;
  const { days, lateMsMax = 60_000, ttlMs = 10_000 } = options;
  if (days !== undefined) checkChoice("days", days, ["either", "both"]);
  checkChoice("overlap", overlap, ["wait", "skip", "allow"]);
  checkWhole("lateMsMax", lateMsMax, 1000);
  checkWhole("ttlMs", ttlMs, 100, 86_400_000);
  if (typeof onError !== "function") throw invalid("onError must be a function");
  const report = async (error: unknown, slot?: number): Promise<void> => {
    try {
      const handling: unknown = onError(error, { name, slot });
      await handling;
    } catch (failure) {
      platform.print(failure, { name, slot });
    }
  };
  checkCronLength(given);
  const cron = withDays(given, days);
  const slotAfter = platform.slotsOf(cron, timezone);
  const warnings = [daysWarning(cron, days), stepWarning(cron), zoneWarning(timezone)];
  return {
    name,
    process: platform.process,
    cron,
    timezone,
    slotAfter,
    warnings: warnings.filter((warning) => warning !== undefined),
    work,
    context,
    overlap,
    retries: options.retries ?? 0,
    retryDelayMs: options.retryDelayMs ?? 5000,
    lateMsMax,
    catchUp: options.catchUp ?? false,
    timeoutMs: options.timeoutMs,
    ttlMs,
    hasOnError: options.onError !== undefined,
    report: (error, slot) => void context(() => report(error, slot)),
  };
}
