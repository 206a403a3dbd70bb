import { hash } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { threadId } from "node:worker_threads";
import type { Day } from "./day.ts";
import { play } from "./play.ts";
import { type Build, releasedBuild } from "./releases.ts";
import { type Summary, summaryOf } from "./summary.ts";

/** A version of Quorate, as what it makes of a day. Rejects if a member fails, or if the day does not end. */
export type Version = (day: Day) => Promise<Summary>;

/** The version that `build` has. */
export function versionOf(build: Build): Version {
  return async (day) => {
    // A day runs within one iteration of the event loop, and weak references hold their targets until the next one.
    await setImmediate();
    return summaryOf(day, await play(build, day));
  };
}

/** A release. Its results are kept in the folder that scripts/days.ts has chosen, if there is one. */
export function releasedVersion(name: string): Version {
  const folder = process.env["DAYS_CACHE"];
  const version: Version = async (day) => versionOf(await releasedBuild(name))(day);
  if (folder === undefined) return version;
  return async (day) => {
    const path = join(folder, `${name}-${hash("sha1", JSON.stringify(day))}.json`);
    if (existsSync(path)) return JSON.parse(readFileSync(path, "utf8"));
    const summary = await version(day);
    const draft = `${path}.${process.pid}.${threadId}`;
    writeFileSync(draft, JSON.stringify(summary));
    renameSync(draft, path);
    return summary;
  };
}
