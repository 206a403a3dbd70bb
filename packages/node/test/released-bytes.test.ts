import { expect, test } from "vitest";
import { format, samplesOf, testReleasedBytes } from "../../../scripts/suite/released-bytes.ts";
import { decodeControlAnswer } from "../src/forming/control.ts";
import { parseLineage } from "../src/recovery/lineage.ts";

testReleasedBytes(import.meta.url, {
  ControlReport: format({
    decode: (bytes) => decodeControlAnswer(bytes.toString()),
    encode: JSON.stringify,
  }),
  LineageStep: format({
    decode: (bytes) => parseLineage(bytes.toString())[0],
    encode: JSON.stringify,
    values: [
      {
        fromClusterId: "old",
        fromId: 2,
        fromIncarnation: "00ff",
        clusterId: "new",
        id: 1,
        term: 3,
        index: 5,
        commitIndex: 4,
        reason: "fire",
        at: "2026-01-02T03:04:05.000Z",
      },
    ],
  }),
});

test("the error that a release sent over its control socket is thrown", () => {
  const [sample = ""] = samplesOf(import.meta.url, "ControlError");
  expect(() => decodeControlAnswer(sample)).toThrow(
    expect.objectContaining({
      code: "unknown_message",
      reason: "the instance does not know this request: use the command of its version",
    }),
  );
});
