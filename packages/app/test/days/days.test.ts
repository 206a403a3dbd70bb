// @module-tag long
import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { longTest, sized } from "../../../../scripts/suite/effort.ts";
import * as present from "./build.ts";
import { checkDay, describeCandidate, harmOf } from "./check.ts";
import { drawDay } from "./draw.ts";
import { dayOf, namedDays } from "./keys.ts";
import { play } from "./play.ts";
import { versionOf } from "./version.ts";

const judged = versionOf(present);

/** Small days of replicas, sessions and stores. They are so fast that no release has to be loaded. */
const seeds = [13, 23, 41, 401];

/** Days on which an earlier rule did harm. Each is named after its fault. */
const mended: readonly (readonly [string, number | string])[] = [
  ["a young log on slow syncs does not outgrow its files", 1674],
  ["light writes are not held back once syncs have become slow", "bad:15"],
  ["an overload of a slow state machine with short timeouts is reported", "bad:158678120"],
  ["an overload stays reported between waves of refusals", "bad:158678166"],
  ["on throttled members, a burst does not make hasty calls late", 1_713_009_204],
  ["a load of 4 MB with a timeout of four syncs is served", 247_576_325],
  ["a bad sector at the leader does not keep a follower behind", "bad:16"],
  ["a witness that returns skips the leader's bad sector", "bad:811000016"],
  ["a member that was away catches up in a few slow calls of apply", "bad:97"],
  ["a member whose disk fills under a sparse segment soon takes writes again", "bad:71"],
  ["a leader whose every sync has become slow hands over in time", "bad:102616305"],
  ["a steady load does not wait long behind a burst at another member", 1740],
  ["a slope from two commands does not hold back hundreds", 1805],
  ["a small command that meets a stall says nothing about a larger one", 3133],
  ["a disk that stalls like the others is not called slow", "bad:87"],
  ["the large calls of apply after a stall of the disk are no slowness", "bad:81"],
  ["an overload of calls with a short timeout is reported", "bad:7"],
  ["a follower whose link cannot carry the log gets another leader", "bad:34"],
  ["a quota explains the round trips of an earlier survey too", 3155],
  ["one slow command does not make each later call of apply take one", 3290],
  ["the first call of a restarted state machine is no yardstick", 4032],
  ["a voter without round trips is no yardstick for links", 4188],
  ["the event loop of a restarted host is no yardstick", 4358],
  ["a follower with larger calls of apply does not count as faster", 4367],
  ["a quota explains a call of apply that it has interrupted", 6192],
  ["a quota explains a link, although a restarted voter has not felt it yet", 6347],
  ["a quota explains the round trips to a majority after a restart", 6435],
  ["one silence does not make a link slow that a quota delays", 6546],
  ["a follower that waits for the same slow command does not take over", 6559],
  ["a slow command in a call of apply does not hide the cost of a call", 1_828_647_452],
  ["calls of apply grow again after lone slow commands", 1_828_647_187],
  ["a timeout of three syncs does not hold back cheap commands", 724_258_343],
  ["a first command that waited for two syncs does not double the fixed delay", 1_713_009_094],
  ["a load that an incident hides in the releases does not count as served", 1_713_008_915],
  ["the jitter of two small calls of apply does not hold back a first load", 442_428_084],
  ["the jitter of calls of 1.5 s does not hold back a first load", 724_258_366],
  ["the window opens in time after several slow commands", 6132],
];

/** These two named days are short enough for `npm test`. */
const shortNames = ["short-timeouts-at-a-database", "first-import-with-slow-syncs"];
const names = sized(shortNames, Object.keys(namedDays));

/**
 * These days are kept for a fault that perhaps only their own seed shows, so any alarm fails them. If the
 * replays show an alarm to be chance, and it is not about that fault, keep a replay instead, such as `bad:15/1`.
 */
async function harmOn(key: number | string): Promise<string[]> {
  const verdict = await checkDay(dayOf(key), { judged });
  return [...harmOf(verdict), ...verdict.candidates.map(describeCandidate)];
}

test.for([...seeds, ...names])("day %s shows no harm", async (key) => {
  expect(await harmOn(key)).toEqual([]);
});

longTest("a bad sector that a follower needs does not count as hidden", async () => {
  const course = await play(present, dayOf("leader-with-a-bad-sector"));
  expect(course.ordeal?.isHidden).toBe(false);
});

test("the seeds in lists go on drawing the same days", () => {
  const days = Array.from({ length: 300 }, (_, seed) => drawDay(seed));
  expect(hash("sha1", JSON.stringify(days))).toBe("8b4f445ca7480ebe5f4d4421c8832d302ce7fe46");
});

test.for(sized([], mended))("%s (day %s)", async ([, key]) => {
  expect(await harmOn(key)).toEqual([]);
});
