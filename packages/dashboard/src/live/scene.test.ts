import { expect, test } from "vitest";
import { historyOf, member, update } from "../../test/updates.ts";
import { roleIn } from "../scene/facts.ts";
import { sceneOf } from "./scene.ts";

const down = { silence: { kind: "down", reason: "" } } as const;
const unseen = { silence: { kind: "unseen", reason: "" } } as const;

test("sceneOf keeps the last status of a node that is down, but not of one that runs unseen", () => {
  const { nodes } = sceneOf(
    historyOf(update(0, member(1, 9), member(2, 5, down), member(3, 5, unseen))),
  );
  expect(nodes.map(({ presence, status }) => [presence, status?.appliedIndex])).toEqual([
    ["up", 9],
    ["down", 5],
    ["unseen", undefined],
  ]);
});

test("sceneOf cuts the directions that running nodes report as lost now", () => {
  const lost = (...ids: number[]) => ({
    status: { peers: [1, 2, 3].map((id) => ({ id, connected: !ids.includes(id) })) },
  });
  const members = [
    member(1, 9, lost(2, 3)),
    member(2, 9, lost(3)),
    member(3, 9, { ...down, ...lost(1) }),
  ];
  expect(sceneOf(historyOf(update(0, ...members))).cuts).toEqual([{ from: 1, to: 2 }]);
});

test("sceneOf gives a log its last term back to where any log was seen to have it, and no further", () => {
  const history = historyOf(
    update(0, member(1, 10), member(2, 7)),
    update(
      1000,
      member(1, 30),
      member(2, 25, { status: { firstIndex: 20 } }),
      member(3, 4, { status: { last: { term: 1, index: 4 } } }),
      member(4, 0, { status: { last: { term: 0, index: 0 } } }),
    ),
  );
  expect(sceneOf(history).nodes.map(({ terms }) => terms)).toEqual([
    [{ term: 2, first: 7, last: 30 }],
    [{ term: 2, first: 20, last: 25 }],
    [{ term: 1, first: 4, last: 4 }],
    [],
  ]);
});

test("sceneOf counts only the votes of the present campaign", () => {
  const asked = (role: string, kind: string, term: number) => ({
    status: { role, election: { kind, term, granted: [5] } },
  });
  const members = [
    member(1, 9, asked("leader", "vote", 2)),
    member(2, 9, asked("follower", "vote", 2)),
    member(3, 9, asked("pre-candidate", "pre-vote", 3)),
    member(4, 9, asked("candidate", "vote", 1)),
  ];
  const { nodes } = sceneOf(historyOf(update(0, ...members)));
  expect(nodes.map(({ votes }) => votes)).toEqual([[1, 5], [], [3, 5], [4]]);
});

test.for([
  ["witness", unseen],
  ["witness, down", down],
] as const)("a node that another member knows as a witness is called %s", ([role, silence]) => {
  const leader = member(1, 9, { status: { witnesses: [3], voters: [] } });
  const scene = sceneOf(historyOf(update(0, leader, member(3, 0, silence))));
  expect(scene.nodes.map((node) => roleIn(scene, node))).toEqual(["leader", role]);
});
