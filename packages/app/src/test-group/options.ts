import { checkFields, invalid, type JobTrouble } from "@quorate/coordinate";
import { messageOf, RaftError, shown, shownForNumber } from "@quorate/core";
import { type Warn, warnThrough } from "@quorate/node";
import { checkWhole } from "@quorate/store";

/** Options of `testGroup`. */
export interface TestGroupOptions {
  /** The number of instances, from 1 to 9. Each instance is a voter. @default 3 */
  readonly instances?: number | undefined;
  /**
   * The time at which the group's clock starts: a `Date`, milliseconds since 1970, or ISO 8601 with
   * a zone or an offset.
   *
   * @default "2030-01-01T00:00:00Z"
   */
  readonly now?: Date | number | string | undefined;
  /**
   * The seed of all random choices, such as which instance is elected. It is an unsigned 32-bit
   * integer.
   *
   * @default 1
   */
  readonly seed?: number | undefined;
  /**
   * How long the group's clock stands still while work waits for something outside the group, in
   * real milliseconds. After that, the clock moves on while the work continues.
   *
   * The clock waits for jobs, for the function of `update`, and for that of `lead` or `withLock`
   * once its signal has aborted, unless they are in `sleep`. Set 0 if the work waits for a fake
   * timer, or for a promise that the test resolves later.
   *
   * @default 2000, with a warning when this time is exceeded
   */
  readonly workWaitMs?: number | undefined;
  /**
   * Called with the group's time at the start, and whenever the clock has moved. Use it to set the
   * fake `Date` of a test runner.
   */
  readonly onTime?: ((now: number) => unknown) | undefined;
  /**
   * Receives the warnings of all instances, and the errors of every job that has no `onError` of
   * its own, with `job` naming the job.
   *
   * @default warnings and errors are printed on standard error
   */
  readonly onError?: ((error: Error, job?: JobTrouble) => unknown) | undefined;
}

/** The options of `testGroup`, with their defaults filled in. */
export interface GroupSettings {
  readonly instanceCount: number;
  readonly startMs: number;
  readonly seed: number;
  readonly workWaitMs: number;
  /** Whether the user is told when that is over. */
  readonly warnsOfWork: boolean;
  readonly onTime: TestGroupOptions["onTime"];
  readonly hasOnError: boolean;
  readonly warn: Warn;
}

const unitsMs: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};
const durationPart = /(\d+(?:\.\d+)?) ?(ms|s|m|h|d) ?/g;
const durationMsMax = 100 * 366 * 86_400_000;
/** The start of the year 3000. */
const startMsMax = 32_503_680_000_000;
/** Without a zone, a time would be another on each machine. */
const zonedTime = /^\d{4}-\d\d-\d\d(T[\d:.]+(Z|[+-]\d\d:\d\d))?$/;

/** Fills in the defaults. Throws `invalid_options`. */
export function settingsOf(options: TestGroupOptions): GroupSettings {
  try {
    checkFields("the options of testGroup", options, {
      instances: "positive",
      now: "other",
      seed: "whole",
      workWaitMs: "whole",
      onTime: "other",
      onError: "other",
      stateMachine: "other",
    });
    const { instances = 3, now = "2030-01-01", seed = 1, workWaitMs, onTime } = options;
    checkWhole("instances", instances, 1, 9);
    checkWhole("seed", seed, 0, 2 ** 32 - 1);
    if (onTime !== undefined && typeof onTime !== "function") {
      throw invalid("onTime must be a function");
    }
    return {
      instanceCount: instances,
      startMs: timeOf(now),
      seed,
      workWaitMs: workWaitMs ?? 2000,
      warnsOfWork: workWaitMs === undefined,
      onTime,
      hasOnError: options.onError !== undefined,
      warn: warnThrough(options.onError),
    };
  } catch (error) {
    const reason = error instanceof RaftError ? error.reason : messageOf(error);
    throw new RaftError("invalid_options", reason);
  }
}

/** In whole milliseconds. Throws `invalid_argument`. */
export function durationOf(given: number | string): number {
  let ms = typeof given === "number" ? given : NaN;
  if (typeof given === "string" && given !== "" && given.replaceAll(durationPart, "") === "") {
    ms = 0;
    for (const [, count, unit = ""] of given.matchAll(durationPart)) {
      ms += Number(count) * (unitsMs[unit] ?? NaN);
    }
  }
  if (ms >= 0 && ms <= durationMsMax) return Math.round(ms);
  throw invalid(
    'a duration is a number of milliseconds, or a text such as "500ms", "10s", "1h30m" or "7d", of up ' +
      `to 100 years: got ${shownForNumber(given)}`,
  );
}

function timeOf(now: Date | number | string): number {
  // A test runner may have replaced the class `Date`.
  const given: unknown = now?.valueOf();
  const ms = typeof given === "string" && zonedTime.test(given) ? Date.parse(given) : given;
  if (typeof ms === "number" && ms >= 0 && ms < startMsMax) return Math.floor(ms);
  throw invalid(
    'now must be a Date, milliseconds or a text with a zone, such as "2030-01-01T09:00:00+01:00", ' +
      `from 1970 to 2999: got ${shown(now)}`,
  );
}
