// What releases have recorded and sent, as opposed to their data directories: see ../released/README.md.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { FlightReplay } from "@quorate/runtime";
import { decodeCall, decodeForward, decodeFrame } from "@quorate/wire";
import { expect, test } from "vitest";
import { copyOfReleased, releasesWith } from "../releases.ts";

const records = releasesWith("flight").flatMap((release) =>
  ["leader", "follower", "candidate"].map((role) => ({ release, role })),
);

test.for(records)("the flight record of a $role of $release replays", async ({ release, role }) => {
  const folder = await copyOfReleased(release, "flight");
  const replay = new FlightReplay(await readFile(join(folder, `${role}.qfr`)));
  replay.goTo(replay.stepCount);
  expect(replay.verdict).toEqual({ kind: "same" });
  expect(replay.status().role).toBe(role);
  if (role === "candidate") expect(replay.status().electionTimeoutTicks).toBeGreaterThan(20);
});

// A group of mixed versions would not notice the loss of a term, since readers skip unknown fields.
test.for(releasesWith("requests"))("the requests of %s name the leader's term", async (release) => {
  const folder = await copyOfReleased(release, "requests");
  const payloadOf = async (name: string): Promise<Uint8Array> =>
    decodeFrame(await readFile(join(folder, `${name}.frame`))).payload;
  const { command, term } = decodeForward(await payloadOf("forward"));
  expect([Buffer.from(command).toString(), term]).toEqual(["forwarded", 2]);
  expect(decodeCall(await payloadOf("call")).term).toBe(2);
});
