import { confStateOf } from "@quorate/core";
import { expect, test } from "vitest";
import type { FormingStatus, InstanceView } from "../api/forming.ts";
import { instancesOf, nextLoss, type StatusWithInstances } from "./loss.ts";

type Given = readonly Partial<InstanceView>[];

/** Voters and then learners, numbered from 1. Each is healthy and has a host of its own, by default. */
function group(
  voters: Given,
  learners: Given = [],
  own: Partial<FormingStatus> = {},
): StatusWithInstances {
  const instances = [...voters, ...learners].map((given, place): InstanceView => {
    const id = place + 1;
    return { id, zone: "", host: `h${id}`, health: "healthy", isLeaving: false, ...given };
  });
  const ids = instances.map(({ id }) => id);
  const forming = { phase: "joined", onLoss: "stop", instances, ...own } as const;
  return {
    confState: { ...confStateOf(ids.slice(0, voters.length)), learners: ids.slice(voters.length) },
    forming,
  };
}

const [silent, behind, leaving] = [
  { health: "silent" },
  { health: "behind" },
  { isLeaving: true },
] as const;
const [a, b, c] = [{ zone: "a" }, { zone: "b" }, { zone: "c" }];
const anyOne = "The group keeps working if it loses any one voter.";
const nobody = "No learner is ready to replace a voter.";

test.each([
  ["three in three zones", group([a, b, c]), 1, [anyOne, nobody]],
  [
    "five voters, and learners of all kinds",
    group([{}, {}, {}, {}, behind], [{}, behind, silent, leaving]),
    2,
    [
      "The group keeps working if it loses any 2 voters at once.",
      "1 learner is ready to replace a voter, and node 7 is still catching up.",
    ],
  ],
  [
    "a silent voter, and a newcomer",
    group([a, b, silent], [behind]),
    0,
    [
      "The loss of any one of nodes 1, 2 would stop the group until that node is back with its data.",
      "No learner is ready to replace a voter: node 4 is still catching up.",
    ],
  ],
  [
    "the last voter leaves before the newcomer has the data",
    group([leaving], [behind], { onLoss: "continue" }),
    0,
    [
      expect.stringMatching(/^The loss of node 1 would .* the others continue without it/),
      "All voters are leaving, and node 2 is still catching up: if they end before that, no instance has " +
        "the data.",
    ],
  ],
  [
    "two voters in a zone, and two on a host",
    group([a, { ...a, host: "x\n" }, { ...b, host: "x\n" }]),
    1,
    [
      anyOne,
      nobody,
      'The loss of the zone "a" would stop the group.',
      'The loss of the host "x\\n" would stop the group.',
    ],
  ],
  [
    "five in three zones, one of them silent",
    group([a, a, b, { ...b, ...silent }, c]),
    1,
    [anyOne, nobody, 'The loss of the zone "a" would stop the group.'],
  ],
])("nextLoss: %s", (_, status, spareCount, sentences) => {
  expect(nextLoss(status)).toMatchObject({ spareCount, sentences });
});

test("nextLoss needs both majorities of a joint configuration", () => {
  const status = group([{}, {}, silent], [{}]);
  const confState = { ...confStateOf([1, 2, 4]), votersOutgoing: [1, 2, 3] };
  expect(nextLoss({ ...status, confState })).toMatchObject({ fatalVoters: [1, 2], ready: [] });
});

test("nextLoss says nothing of fixed members, or from what a leader said long ago", () => {
  expect(nextLoss({ confState: confStateOf([1, 2, 3]) })).toBeUndefined();
  expect(nextLoss(group([a, b, c], [], { phase: "stranded" }))).toBeUndefined();
  expect(nextLoss(group([a, b, c], [], { instances: [] }))).toBeUndefined();
});

test("instancesOf follows the configuration, where the leader's word is older", () => {
  const confState = { ...confStateOf([2, 3]), learners: [4] };
  expect(instancesOf({ ...group([a, b, c]), confState })).toMatchObject([
    { id: 2, isVoter: true, zone: "b" },
    { id: 3, isVoter: true },
    { id: 4, isVoter: false, health: "behind" },
  ]);
});

const recovery = {
  ...{ isLocal: true, dataDirLasts: false, lossWaitMs: 60_000 },
  ...{ mayFound: true, hasBackupTarget: false },
};

test.each([
  ["two local processes", group([{}, {}], [], { recovery }), /for several seconds, .* no data/],
  ["one with a learner", group([{}], [{}], { recovery }), /for several seconds, .* no data/],
  ["one local process", group([{}], [silent], { recovery }), /until a process starts .* no data/],
  ["two that continue", group([{}, {}], [], { continuesAfterMs: 60_000 }), /the others continue/],
  [
    "two without an arbiter",
    group([{}, {}], [], { arbiter: { kind: "none", reason: "" } }),
    /or until you run "npx --no-install quorate continue"\.$/,
  ],
  ["one that has no others", group([{}], [], { onLoss: "continue" }), /back with its data\.$/],
])("nextLoss says for how long the group would stop: %s", (_, status, sentence) => {
  expect(nextLoss(status)?.sentences[0]).toMatch(sentence);
});

test("nextLoss does not count on a member whose disk is full or stuck", () => {
  const three = { ...group([a, b, c], [{}]), id: 1 };
  const full = (id: number) => ({ id, state: "full" }) as const;
  const stuck = { id: 2, strain: { diskIsStuck: true } };
  expect(nextLoss(three, [full(3), full(4)])).toMatchObject({
    spareCount: 0,
    sentences: [
      "The loss of any one of nodes 1, 2 would stop writes until that node is back, or a disk has " +
        "recovered. Node 3 does not count, since its disk is full or stuck.",
      nobody,
    ],
  });
  expect(nextLoss({ ...three, ...full(1) }, [stuck])).toMatchObject({
    spareCount: -1,
    sentences: [
      "Too few voters have a working disk, so writes may already fail. Nodes 1, 2 do not count, since " +
        "their disks are full or stuck.",
      "1 learner is ready to replace a voter.",
    ],
  });
  const five = nextLoss(group([a, a, b, b, c]), [full(5)]);
  expect(five).toMatchObject({ spareCount: 1, fatalZones: ["a", "b"] });
  expect(nextLoss(three, [{ ...full(3), origin: { id: "another" } }])?.spareCount).toBe(1);
});

test("nextLoss calls an instance by its name, if that is known, and keeps the spelling", () => {
  const status = group([{ name: "vm:7" }, {}, { name: "node:9" }]);
  expect(nextLoss(status, [{ id: 3, state: "full" }])?.sentences[0]).toMatch(
    /any one of vm:7 \(node 1\), node 2 would .*\. node:9 \(node 3\) does not count/,
  );
});
