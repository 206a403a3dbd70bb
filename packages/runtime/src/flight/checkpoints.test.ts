import { expect, test } from "vitest";
import { ReplayCheckpoints } from "./checkpoints.ts";

test("moments of a log that grows are given up, so that they never hold too much", () => {
  const moments = new ReplayCheckpoints(10_000);
  for (let position = 0; position <= 6400; position += 100) {
    moments.keep({ position, entryCount: position });
    expect(moments.entryCount).toBeLessThanOrEqual(10_000);
    // It is always possible to go back: a little at little cost, and to the beginning.
    expect(moments.before(position + 50)?.position).toBe(position);
    expect(moments.before(99)?.position).toBe(0);
  }
});

test("two moments are kept however long their logs are, and one again in its place", () => {
  const moments = new ReplayCheckpoints(10);
  for (const position of [0, 100, 200]) moments.keep({ position, entryCount: 100 });
  expect([199, 200].map((position) => moments.before(position)?.position)).toEqual([0, 200]);
  moments.keep({ position: 0, entryCount: 100 });
  expect(moments.entryCount).toBe(200);
});
