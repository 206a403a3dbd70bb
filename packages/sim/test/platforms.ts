import { at, type ConfState } from "@quorate/core";
import { explain } from "@quorate/runtime";
import type { PlatformPlan } from "../src/whole/forming/plan.ts";
import { Platform } from "../src/whole/forming/platform.ts";
import type { InstanceProcess } from "../src/whole/forming/process.ts";

/** A platform that does nothing wrong by itself, for a service that only writes. */
const orderly: PlatformPlan = {
  seed: 1,
  dns: { lagMs: 0, answerCountMax: 100, failurePerMille: 0 },
  recyclesAddresses: false,
  hasSilentAddresses: false,
  zoneCount: 1,
  delayUs: 500,
  diskUs: 2000,
  questionMs: 0,
  snapshotEveryCount: 100_000,
  drains: false,
  coordinates: false,
  options: {},
};

/** Such a platform, without instances. With `TRACE=1`, it prints what happens. */
export function newPlatform(plan: Partial<PlatformPlan> = {}): Platform {
  const writer = process.env["TRACE"] === "1" ? console.log : undefined;
  return new Platform({ ...orderly, ...plan }, writer);
}

/** One on which `count` instances have formed a group, and written to it. */
export async function formed(count: number, plan: Partial<PlatformPlan> = {}): Promise<Platform> {
  const platform = newPlatform(plan);
  platform.start(count);
  await platform.heal();
  return platform;
}

/** The voters that do not lead. */
export function followersOf({ voters, leader }: Platform): InstanceProcess[] {
  return voters.filter((voter) => voter !== leader);
}

/** The configurations that `process` applies from now on. */
export function changesAt({ replica }: InstanceProcess): readonly ConfState[] {
  const changes: ConfState[] = [];
  replica?.subscribe((event) => event.kind === "members-changed" && changes.push(event.confState));
  return changes;
}

/** All that `processes` have warned of, as one text. */
export function warningsOf(...processes: readonly InstanceProcess[]): string {
  return processes.flatMap(({ warnings }) => warnings.map(({ reason }) => reason)).join("\n");
}

/** The codes of what a status of `process` shows. */
export function findingsOf({ status }: InstanceProcess): string[] {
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
