import { importRelease, releaseOf } from "../../../../scripts/processes/released.ts";
import type * as present from "./build.ts";
import { type Day, faultOf } from "./day.ts";

/** What a day needs of a version of Quorate. */
export type Build = typeof present;

/**
 * The last release before admission, the first with it, the first with witnesses, and the last of all. The
 * first three stay, or harm would no longer show once a release does it too.
 */
export const yardsticks: readonly string[] = ["0.6.0", "0.7.0", "0.8.0", releaseOf("last").version];

/** The sum over all days is judged against these: the first release that can play every day, and the last. */
export const sumYardsticks: readonly string[] = yardsticks.slice(2);

/** The releases with which `day` is compared. No release before 0.8.0 has witnesses. */
export function yardsticksOf(day: Day): readonly string[] {
  if (day.hasWitness === true) return yardsticks.slice(2);
  return faultOf(day) === undefined ? yardsticks : yardsticks.slice(1);
}

/**
 * A packed release exports what `quorate` does. There, only replicas can be opened on ports, so this text
 * adds the functions beneath `openStore`, `startHost` and `openSession`, by their names in both programs.
 * `init_open` runs the modules of hosts, which `startHost` loads late.
 */
const moreExports = `
init_open();
export const onPorts = {
  runMember: runMember$1, storeOverMember, openHost, storePlatform, exactlyOnce, explain, openReplica,
  openSession: openSession$2, decodeData, encodeData,
};`;

const loaded = new Map<string, Promise<Build>>();

/** Loads the packed program of a release, once. */
export function releasedBuild(version: string): Promise<Build> {
  return loaded.getOrInsertComputed(version, () => load(version));
}

async function load(version: string): Promise<Build> {
  return (await importRelease<{ onPorts: Build }>(version, moreExports)).onPorts;
}
