// What releases have recorded and sent, as opposed to their data directories: see ../released/README.md.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { FlightReplay } from "@quorate/runtime";
import { decodeBatch, decodeCall, decodeForward, decodeFrame } from "@quorate/wire";
import { expect, test } from "vitest";
import { isSince } from "../../../../scripts/processes/released.ts";
import { decodeQuestion } from "../../../runtime/src/witness/messages.ts";
import { copyOfReleased, releasesWith } from "../releases.ts";

async function replayed(release: string, name: string): Promise<FlightReplay> {
  const folder = await copyOfReleased(release, "flight");
  const replay = new FlightReplay(await readFile(join(folder, `${name}.qfr`)));
  replay.goTo(replay.stepCount);
  return replay;
}

async function payloadOf(folder: string, name: string): Promise<Uint8Array> {
  return decodeFrame(await readFile(join(folder, `${name}.frame`))).payload;
}

function releasesSince(version: string, part: string): readonly string[] {
  return releasesWith(part).filter((release) => isSince(version, release));
}

const records = releasesWith("flight").flatMap((release) =>
  ["leader", "follower", "candidate"].map((role) => ({ release, role })),
);

test.for(records)("the flight record of a $role of $release replays", async ({ release, role }) => {
  const replay = await replayed(release, role);
  expect(replay.verdict).toEqual({ kind: "same" });
  expect(replay.status().role).toBe(role);
  if (role === "candidate") expect(replay.status().electionTimeoutTicks).toBeGreaterThan(20);
});

test.for(releasesSince("0.9.0", "flight"))(
  "the flight record of a candidate of %s that goes first replays",
  async (release) => {
    const replay = await replayed(release, "first");
    expect(replay.verdict).toEqual({ kind: "same" });
    expect(replay.status().role).toBe("candidate");
    expect(replay.status().electionTimeoutTicks).toBeLessThan(20);
  },
);

test.for(releasesSince("0.10.0", "flight"))(
  "the flight record of a leader of %s that steps down and goes first replays",
  async (release) => {
    const replay = await replayed(release, "won");
    expect(replay.verdict).toEqual({ kind: "same" });
    expect(replay.status()).toMatchObject({ role: "follower", term: 1 });
    expect(replay.status().electionTimeoutTicks).toBeLessThan(20);
  },
);

// A group of mixed versions would not notice the loss of a term, since readers skip unknown fields.
test.for(releasesWith("requests"))("the requests of %s name the leader's term", async (release) => {
  const folder = await copyOfReleased(release, "requests");
  const { command, term } = decodeForward(await payloadOf(folder, "forward"));
  expect([Buffer.from(command).toString(), term]).toEqual(["forwarded", 2]);
  expect(decodeCall(await payloadOf(folder, "call")).term).toBe(2);
});

// Nor would it notice the loss of a promise, since a leader takes a missing one to equal its own.
test.for(releasesWith("heartbeats"))("the heartbeats of %s state a promise", async (release) => {
  const folder = await copyOfReleased(release, "heartbeats");
  for (const kind of ["heartbeat", "heartbeat-response"]) {
    expect(decodeBatch(await payloadOf(folder, kind))).toMatchObject([{ kind, promiseMs: 636 }]);
  }
});

// Without that index, members would take the leader for one of an older release.
test.for(releasesSince("0.10.0", "requests"))(
  "a leader of %s tells a witness after which index it pauses",
  async (release) => {
    const call = decodeCall(await payloadOf(await copyOfReleased(release, "requests"), "witness"));
    expect(decodeQuestion(call.payload)).toEqual({ droppableIndex: 8, pausesAfterIndex: 1 });
  },
);
