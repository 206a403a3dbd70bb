import { expect, test } from "vitest";
import type { Listed } from "./member-list.ts";
import { checkGrowth, checkRemoval } from "./strict-reconfig.ts";

/** One letter for each member: it runs, is down, is unstarted, or is a learner that runs. */
function outcome(letters: string, leaver = -1): string {
  const members = letters.split("").map((letter, at): Listed => {
    const [name, isLearner] = [letter === "u" ? "" : "name", letter === "l"];
    const urls = { peerUrls: [], clientUrls: [], address: "" };
    return { id: BigInt(at), node: at, name, isLearner, votes: !isLearner, ...urls };
  });
  const reached = members.map(({ node }) => node).filter((at) => "rl".includes(letters.charAt(at)));
  try {
    const leaving = members[leaver];
    if (leaving === undefined) checkGrowth(members, reached);
    else checkRemoval(members, leaving, reached);
    return "ok";
  } catch (error) {
    return /unhealthy|not enough started/.exec(String(error))?.[0] ?? String(error);
  }
}

test.each([
  ["r", "ok"],
  ["rl", "ok"],
  ["ru", "not enough started"],
  ["rrr", "ok"],
  ["rrd", "unhealthy"],
  ["rrdl", "unhealthy"],
  ["rrrd", "ok"],
])("checkGrowth says of %s: %s", (letters, expected) => {
  expect(outcome(letters)).toBe(expected);
});

test.each([
  ["r", 0, "not enough started"],
  ["rr", 0, "ok"],
  ["ru", 0, "not enough started"],
  ["ru", 1, "ok"],
  ["rrd", 2, "ok"],
  ["rrd", 1, "unhealthy"],
  ["rddl", 3, "ok"],
])("checkRemoval says of %s without the one at %i: %s", (letters, leaver, expected) => {
  expect(outcome(letters, leaver)).toBe(expected);
});
