import { importRelease, releaseOf } from "../../../../scripts/processes/released.ts";
import type * as present from "./build.ts";

/** What a day needs of a version of Quorate. */
export type Build = typeof present;

/** The version of the release with which the days are compared. */
export const lastRelease: string = releaseOf("last").version;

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
