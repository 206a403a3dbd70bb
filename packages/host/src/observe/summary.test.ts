import type { Finding } from "@quorate/runtime";
import { expect, test } from "vitest";
import { summedUp } from "./summary.ts";
import { limited } from "./words.ts";

function stalled(node: number): Finding {
  const message = `Node ${node} answers but makes no progress.`;
  const remedy = `Check node ${node}.`;
  return { code: "peer_stalled", severity: "warning", message, remedy, peers: [node] };
}

test("summedUp tells a cause once for each host, whatever the ids of its copies", () => {
  const late: Finding = { code: "loop_late", severity: "warning", message: "Node 1.", remedy: "" };
  const found = summedUp([
    { name: "a", findings: [stalled(20_003), stalled(2), late] },
    { name: "b", findings: [stalled(3), late] },
    { findings: [late] },
  ]);
  expect(found.map(({ message, remedy, peers }) => [message, remedy, peers])).toEqual([
    [
      'In the group "a": Host 3 answers but makes no progress. This concerns 2 groups ("a", "b").',
      "Check host 3.",
      [3],
    ],
    ['In the group "a": Host 2 answers but makes no progress.', "Check host 2.", [2]],
    ["Host 1.", "", undefined],
  ]);
  expect(found.map(({ groups }) => groups)).toEqual([["a", "b"], ["a"], ["a", "b"]]);
});

test("a finding lists at most 1,000 groups", () => {
  const names = Array.from({ length: 1001 }, (_, at) => `tenant-${at}`);
  expect(limited({ ...stalled(2), groups: names }).groups).toEqual(names.slice(0, 1000));
  expect(limited(stalled(2))).toStrictEqual(stalled(2));
});
