import { expect, test } from "vitest";
import { quorateProgram } from "../src/etcd-compare/group.ts";
import { loadRecording, recordedSeeds, replay } from "../src/etcd-compare/recording.ts";

const transcripts = await loadRecording();

test("the recording has the episodes that would be recorded today, and groups of both sizes", () => {
  expect(transcripts.map(({ seed }) => seed)).toEqual(recordedSeeds);
  expect(new Set(transcripts.map(({ setting }) => setting.size))).toEqual(new Set([1, 3]));
});

test.for(transcripts)(
  "`quorate etcd` answers as etcd 3.6 did in the episode of seed $seed",
  { timeout: 300_000 },
  async (transcript) => {
    expect(transcript.steps.length).toBeGreaterThan(300);
    expect(await replay(transcript, quorateProgram)).toBeUndefined();
  },
);
