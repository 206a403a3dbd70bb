// @module-tag long
import { quorateProgram } from "@quorate/bench/etcd-group";
import { expect, test } from "vitest";
import { longTest, sampled, sized } from "../../scripts/suite/effort.ts";
import { loadRecording, recordedSeeds, replay } from "../src/etcd-compare/recording.ts";

const transcripts = await loadRecording();

test("the recording has the episodes that would be recorded today, and groups of both sizes", () => {
  expect(transcripts.map(({ seed }) => seed)).toEqual(recordedSeeds);
  expect(new Set(transcripts.map(({ setting }) => setting.size))).toEqual(new Set([1, 3]));
});

// The quick size is the beginning of an episode of the smallest group.
const bySize = transcripts.toSorted((a, b) => a.setting.size - b.setting.size);

longTest.for(sampled(bySize, 1))(
  "`quorate etcd` answers as etcd 3.6 did in the episode of seed $seed",
  { timeout: 300_000 },
  async (transcript) => {
    expect(transcript.steps.length).toBeGreaterThan(300);
    const steps = transcript.steps.slice(0, sized(100, Infinity));
    expect(await replay({ ...transcript, steps }, quorateProgram)).toBeUndefined();
  },
);
