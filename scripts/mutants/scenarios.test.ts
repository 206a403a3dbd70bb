// @module-tag long
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { longTest, sampled } from "../suite/effort.ts";
import { root } from "../tree.ts";
import { catalogue } from "./catalogue.ts";
import type { Patch } from "./mutant.ts";
import { Simulator } from "./simulator.ts";

// A scenario that holds may have stopped to reach the place of its defect: it is a list of choices, and
// what they lead to changes with the code. If one fails here, apply its patches, and adjust it by hand or
// let `npm run sim` find and shrink another. Times tend to last longer than counts of frames and calls.

const folder = join(root, "packages/sim/test");
const recovery = "packages/wal/src/log/recovery.ts";

/** Each scenario, how it fails, and with which defect: the id of a mutant, or a patch. */
const defects: readonly (readonly [path: string, failure: string, defect: string | Patch])[] = [
  ["scenarios/figure-8.txt", "I4", "R1-old-term-committed-by-count"],
  [
    "scenarios/refusal-tells-of-a-change.txt",
    "liveness change-not-over",
    "M17-refusals-tell-nothing",
  ],
  [
    "scenarios/snapshot-ends-changes-under-way.txt",
    "RaftError invalid_change",
    "S5-changes-under-way-applied",
  ],
  [
    "scenarios/stale-refusal-tells-of-a-change.txt",
    "liveness change-not-over",
    "M12-stale-refusal-unheard",
  ],
  ["whole-scenarios/failed-sync-not-trusted.txt", "I10", "D7-failed-sync-ignored"],
  ["whole-scenarios/forward-taken-once.txt", "I12", "L12-repeated-frame-executed"],
  [
    "whole-scenarios/held-up-snapshot-arrives.txt",
    "liveness read-not-answered",
    { file: "packages/runtime/src/snapshots/stream.ts", find: "this.#remind();", replace: "{}" },
  ],
  [
    "whole-scenarios/last-batch-synced-again.txt",
    "I10",
    { file: recovery, find: "await reserve.lend(() => file.write(offset, [whole]));", replace: "" },
  ],
  ["whole-scenarios/removed-stays-until-voters-know.txt", "contract", "M12-let-go-at-once"],
  ["whole-scenarios/replaced-entries-not-read.txt", "contract", "D13-replaced-entry-read"],
  ["whole-scenarios/superseded-not-acknowledged.txt", "I12", "L14-other-entry-acknowledged"],
];

/** The scenarios that are not known to show a defect. */
const unproven: readonly string[] = [
  // Its defect was in the simulated disk, and has no patch.
  "scenarios/compacted-while-replacing.txt",
  // Holds with `L10-read-alone-asks-learners`, which a unit test catches.
  "scenarios/only-voter-reads-alone.txt",
  // Holds if the receiver answers a stream that it has refused, which a unit test catches.
  "whole-scenarios/refused-stream-is-not-answered.txt",
  // Holds if the log goes on in the torn segment, which two unit tests of `wal` catch.
  "whole-scenarios/torn-end-cut.txt",
];

function patchesOf(defect: string | Patch): readonly Patch[] {
  if (typeof defect !== "string") return [defect];
  const mutant = catalogue.find(({ id }) => id === defect);
  if (mutant === undefined) throw new RangeError(`there is no mutant ${defect}`);
  return mutant.patches;
}

const simulator = new Simulator();

longTest.each(sampled(defects, 1))(
  "%s ends in %s with its defect put back",
  async (path, failure, defect) => {
    const level = path.startsWith("whole") ? "whole" : "core";
    expect(await simulator.play(patchesOf(defect), level, join(folder, path))).toBe(failure);
  },
);

test("every scenario has its defect named, unless it brings a flaw of its own", () => {
  const paths = ["scenarios", "whole-scenarios"].flatMap((below) => {
    const names = readdirSync(join(folder, below)).filter((name) => !name.startsWith("flaw-"));
    return names.map((name) => `${below}/${name}`);
  });
  expect([...defects.map(([path]) => path), ...unproven].sort()).toEqual(paths.sort());
});
