import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { FlightReplay } from "../../src/flight/replay.ts";
import { RecordedNode } from "../../src/flight/recorded-node.ts";

/** The block of the page that is marked `hex record`, without comments. */
function example(): Uint8Array {
  const page = readFileSync(new URL("../../FORMAT.md", import.meta.url), "utf8");
  const [, body = ""] = /^```hex record\n(.*?)^```$/ms.exec(page) ?? [];
  return Uint8Array.from(Buffer.from(body.replaceAll(/#.*$/gm, "").replaceAll(/\s/g, ""), "hex"));
}

test("FORMAT.md shows the bytes that are written", () => {
  const node = new RecordedNode(1, [1], { seed: 1 }, 65_536);
  node.campaign();
  node.advance(node.ready());
  expect(Buffer.from(node.flightRecord()).toString("hex")).toBe(
    Buffer.from(example()).toString("hex"),
  );
});

test("FORMAT.md shows bytes that are played as it says", () => {
  const replay = new FlightReplay(example());
  const inputs: string[] = [];
  for (let step = replay.next(); step !== undefined; step = replay.next()) inputs.push(step.input);
  expect(inputs).toEqual([
    "campaign",
    "ready",
    "accept",
    "persisted 1",
    "look at the recorded state",
  ]);
  expect(replay.verdict).toEqual({ kind: "same" });
  expect(replay.status()).toMatchObject({ role: "leader", term: 1, last: { term: 1, index: 1 } });
});

test("a record of version 1 replays with the election timeout that its node had", () => {
  // 0.7.0 has recorded a candidate whose vote took 20 ticks to sync, and which timed out within 20 more.
  const record =
    "UUZMSUdIVAoBAVsAAAABAQoBAAEAAACAgIACgIAQgICAAoCAgCCAAoCAgAiAgAQBBggBCAIIAwAAAAAAAAAAAAAAAAAAlNT8" +
    "+gsAAAAAAAAAAAALAIGAwPr4nKkBAAAAAAAAAAAAAAAAidpZwwIyAAAACQEBAQEBAQEBAQEBAQEBAQEBAQEBDQ7V/9H/Cw8B" +
    "AQEBAQEBAQEBAQEBAQEBAQEBAQEHyX7wA2gAAAABAQoBAAEAAACAgIACgIAQgICAAoCAgCCAAoCAgAiAgAQBBggBCAIIAwAA" +
    "AAAAAAAAAAAAAAICAQICAAAAAgEDAgAAAACGu7jeDwIBAAAAACgAAAoAgYDA+vicqQEAAQEAAQEAAgABAOxQiZg=";
  const replay = new FlightReplay(Buffer.from(record, "base64"));
  replay.goTo(replay.stepCount);
  expect(replay.verdict).toEqual({ kind: "same" });
  expect(replay.status().term).toBe(2);
});

test("a record keeps how far the election timeout has grown", () => {
  const node = new RecordedNode(1, [2, 3], { preVote: false }, 512);
  node.campaign();
  for (let round = 0; round < 10; round++) {
    for (let tick = 0; tick < 50; tick++) node.tick();
    node.advance(node.ready());
  }
  const replay = new FlightReplay(node.flightRecord());
  expect(replay.status().electionTimeoutTicks).toBeGreaterThan(20);
  replay.goTo(replay.stepCount);
  expect(replay.verdict).toEqual({ kind: "same" });
});
