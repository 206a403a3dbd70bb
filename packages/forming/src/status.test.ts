import { type ConfState, confStateOf } from "@quorate/core";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { Links } from "./status.ts";

test("Links leaves out other learners, and misses one only since it was promoted", () => {
  const clock = new ManualClock();
  const links = new Links(clock, 2);
  const away = { connected: false, forMs: 60_000, lostReason: undefined, heardAgoMs: undefined };
  const peers = [1, 3].map((id) => ({ id, ...away, stalledMs: 0 }));
  const missed = (confState: ConfState): string[] => {
    links.onMembers(confState);
    clock.advance(50);
    return links.of({ confState, peers, links: [] }).peers.map(({ id, forMs }) => `${id} ${forMs}`);
  };
  expect(missed({ ...confStateOf([1]), learners: [2, 3] })).toEqual(["1 60000"]);
  expect(missed({ ...confStateOf([1, 3]), learners: [2] })).toEqual(["1 60000", "3 50"]);
});
