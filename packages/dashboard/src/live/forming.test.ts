import { confStateOf } from "@quorate/core";
import type { InstanceView } from "@quorate/runtime";
import { expect, test } from "vitest";
import { historyOf, member, update } from "../../test/updates.ts";
import { zonesOf } from "./forming.ts";
import { verdictOf } from "./verdict.ts";

const down = { silence: { kind: "down", reason: "" } } as const;
const confState = { ...confStateOf([1, 2, 3]), learners: [4, 5, 6] };

/** Member `id`, which is in `phase` and has been told this of the six. */
function instance(id: number, phase: string, told: readonly Partial<InstanceView>[] = []) {
  const instances = told.map((given, at) => {
    return { id: at + 1, zone: "", host: "", health: "healthy", isLeaving: false, ...given };
  });
  const role = id > 3 ? "learner" : "voter";
  return member(id, 9, { role, status: { confState, forming: { phase, instances } } });
}

test("the verdict is good amid a deploy, and each instance is shown as the leader or itself knows it", () => {
  const told = [{ zone: "b" }, { zone: "a" }, { zone: "b" }, { zone: "a", isLeaving: true }, {}];
  const { tone, forming } = verdictOf(
    historyOf(
      update(
        0,
        instance(1, "joined", told),
        instance(2, "joined", [{ health: "silent" }]),
        instance(3, "joined"),
        { ...instance(4, "joined"), ...down },
        { ...instance(5, "joined"), ...down },
        instance(6, "joining"),
      ),
    ),
  );
  expect(tone).toBe("good");
  const zones = forming && zonesOf(forming);
  expect(
    zones?.map(({ zone, instances }) => [zone, ...instances.map(({ id, state }) => state ?? id)]),
  ).toEqual([
    ["a", 2, "leaving"],
    ["b", 1, 3],
    ["", "silent", "catching up"],
  ]);
});

test("without a leader, its last word counts for nothing", () => {
  const leaderless = instance(2, "stranded", [{}, {}, {}]);
  const { troubles, forming } = verdictOf(
    historyOf(update(0, { ...instance(1, "joined"), ...down }, leaderless)),
  );
  expect(troubles).toEqual([{ id: 1, isDown: true, text: "is down" }]);
  expect(forming?.loss).toBeUndefined();
  expect([...(forming?.instances.values() ?? [])].map(({ state }) => state)).toEqual([
    "silent",
    "stranded",
  ]);
});

test("nothing is kept of a group that was founded anew", () => {
  const of = (atMs: number, id: string) =>
    update(atMs, member(1, 9, { status: { origin: { id } } }));
  expect(historyOf(of(0, "a"), of(1000, "a")).commits).toHaveLength(2);
  expect(historyOf(of(0, "a"), of(1000, "b")).commits).toHaveLength(1);
});
