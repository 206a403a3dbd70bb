import { at, type ConfState } from "@quorate/core";
import { explain } from "@quorate/runtime";
import { calmPlatformPlan, type JobPlan, type PlatformPlan } from "./services/platform/plan.ts";
import { Platform } from "./services/platform/platform.ts";
import type { AppProcess } from "./services/platform/process.ts";
import type { Writer } from "../src/whole/scripted/report.ts";

/** With `TRACE=1`, this prints what happens in a scenario. */
export const traceWriter: Writer = process.env["TRACE"] === "1" ? console.log : undefined;

/** A short job that is due every second. */
export const poll: JobPlan = {
  name: "poll",
  periodMs: 1000,
  runMs: 1,
  failurePerMille: 0,
  retries: 0,
  lateMsMax: 60_000,
  ttlMs: 10_000,
  hasOnError: false,
};

/** A calm platform without instances, for a service that only writes and has no handler for signals. */
export function newPlatform(plan: Partial<PlatformPlan> = {}): Platform {
  const usual = {
    hasThread: true,
    writesKeys: true,
    drains: false,
    skewMs: 100,
    tickMs: 200,
  } as const;
  return new Platform({ ...calmPlatformPlan("forming"), ...usual, ...plan }, traceWriter);
}

/** A platform on which `count` instances have formed a group, and written to it. */
export async function formed(count: number, plan: Partial<PlatformPlan> = {}): Promise<Platform> {
  const platform = newPlatform(plan);
  platform.start(count);
  await platform.heal();
  return platform;
}

/** The voters that do not lead. */
export function followersOf({ voters, leader }: Platform): AppProcess[] {
  return voters.filter((voter) => voter !== leader);
}

/** The configurations that `process` applies from now on. */
export function changesAt({ replica }: AppProcess): readonly ConfState[] {
  const changes: ConfState[] = [];
  replica?.subscribe((event) => event.kind === "members-changed" && changes.push(event.confState));
  return changes;
}

/** All that `processes` have warned of, as one text. */
export function warningsOf(...processes: readonly AppProcess[]): string {
  return processes.flatMap(({ warnings }) => warnings.map(({ reason }) => reason)).join("\n");
}

/** The codes of what a status of `process` shows. */
export function findingsOf({ status }: AppProcess): string[] {
  return status === undefined ? [] : explain(status).map(({ code }) => code);
}

/** A `mayFound` with a compare-and-set of its own. */
export function newClaim(): (origin: string) => boolean {
  let claimed: string | undefined;
  return (origin) => (claimed ??= origin) === origin;
}

/** Whether the first group of `platform` acknowledges a write within `ms`. */
export function writesWithin(platform: Platform, ms: number): Promise<boolean> {
  const { keys } = at(platform.origins.served, 0);
  const count = keys.length;
  return platform.pass(ms, () => keys.length > count);
}
