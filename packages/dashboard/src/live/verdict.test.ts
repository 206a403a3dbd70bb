import { confStateOf } from "@quorate/core";
import { healthOf, type MemberUpdate, nextCost } from "@quorate/runtime";
import { expect, test } from "vitest";
import { historyOf, member, update } from "../../test/updates.ts";
import { type Verdict, verdictOf } from "./verdict.ts";

const down = { silence: { kind: "down", reason: "" } } as const;
const unseen = { silence: { kind: "unseen", reason: "" } } as const;

/** The verdict on the third of three updates, a second apart. */
function after(membersAt: (ms: number) => MemberUpdate[]): Verdict {
  const at = (ms: number) => update(ms, ...membersAt(ms));
  return verdictOf(historyOf(at(10_000), at(11_000), at(12_000)));
}

const told = ({ troubles }: Verdict): string[] => troubles.map(({ id, text }) => `${id} ${text}`);

test("verdictOf finds no fault with statuses that differ by thousands only for when they were taken", () => {
  const verdict = after((ms) => [
    member(1, 50 * ms),
    member(2, 50 * (ms - 200)),
    member(3, 50 * (ms - 1500), { heardAtMs: ms - 1500 }),
  ]);
  expect(verdict).toMatchObject({ tone: "good", leader: 1, term: 2, upCount: 3, troubles: [] });
});

test("verdictOf finds no fault with a burst that a follower has yet to apply", () => {
  expect(told(after((ms) => [member(1, ms < 12_000 ? 5 : 9000), member(2, 5)]))).toEqual([]);
});

test("verdictOf names members that move, but lack what was committed a second ago: the worst first", () => {
  const verdict = after((ms) => [member(1, ms), member(2, ms - 1200), member(3, ms - 4000)]);
  expect(verdict.tone).toBe("warning");
  expect(told(verdict)).toEqual(["3 lags by 4,000 entries", "2 lags by 1,200 entries"]);
});

test("verdictOf names a member that stands still from the first update on", () => {
  const leader = member(1, 10, { status: { peers: [{ id: 2, stalledMs: 3000 }] } });
  const stuck = member(3, 4, { status: { strain: { applyStalledMs: 3000 } } });
  const verdict = verdictOf(historyOf(update(0, leader, member(2, 9), stuck)));
  expect(told(verdict)).toEqual(["3 lags by 6 entries", "2 lags by 1 entry"]);
});

test("verdictOf judges a member that cannot be asked by what its leader knows, if that is anything", () => {
  const verdict = after((ms) => {
    const progress = [ms, 100, 0].map((matchIndex, at) => ({ id: at + 2, matchIndex }));
    return [
      member(1, ms, { status: { progress } }),
      ...[2, 3, 4].map((id) => member(id, 7, unseen)),
    ];
  });
  expect([told(verdict), verdict.upCount]).toEqual([["3 lags by 11,900 entries"], 4]);
});

test("verdictOf says how far a member that is down has fallen behind", () => {
  const verdict = after((ms) => [member(1, ms), member(2, 2000, down)]);
  expect([told(verdict), verdict.upCount]).toEqual([["2 is down, 10,000 entries behind"], 1]);
});

test("verdictOf believes in no leader that is down, and prefers that of the newer term", () => {
  expect(after(() => [member(1, 9, down), member(2, 9)])).toMatchObject({
    tone: "error",
    leader: undefined,
  });
  const next = member(2, 9, { status: { role: "leader", leader: 2, term: 3 } });
  expect(after(() => [member(1, 9), next])).toMatchObject({ leader: 2, term: 3 });
});

test.for([
  ["has been removed", [member(1, 9, { status: { state: "removed" } }), member(2, 9, unseen)]],
  ["waits to be added", [member(1, 0, { status: { leader: 0, confState: confStateOf([]) } })]],
] as const)("a member that %s claims nothing about the group", ([why, members]) => {
  const news = update(0, ...members);
  const verdict = verdictOf(historyOf(news));
  expect(healthOf(news, verdict, "member").text).toBe(
    `This member ${why}, so it cannot tell how the group is doing.`,
  );
  expect([verdict.tone, nextCost(news, verdict, "member").tone]).toEqual(["warning", "muted"]);
});
