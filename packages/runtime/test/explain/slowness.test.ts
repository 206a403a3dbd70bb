import { expect, test } from "vitest";
import type { SlowMember } from "../../src/api/slowness.ts";
import type { ReplicaStatus } from "../../src/api/status.ts";
import { explain } from "../../src/explain/explain.ts";
import { explainGroup } from "../../src/explain/group.ts";
import { explainSlowness } from "../../src/explain/slowness.ts";
import { reportedEventOf, withHandover } from "../../src/observe/event-words.ts";
import { Cluster } from "../cluster.ts";

function slow(id: number, more: object = {}): SlowMember {
  return { id, cause: "disk", ms: 300, othersMs: 2, ...more };
}

/** The status of a group that node 1 leads. */
async function statusOf(count: number, slowMembers: readonly SlowMember[]): Promise<ReplicaStatus> {
  return { ...(await Cluster.ready(count)).leader.replica.status(), leader: 1, slowMembers };
}

test.for<[string, number, SlowMember[], RegExp]>([
  [
    "a leader",
    3,
    [slow(1)],
    /^Node 1 has a slow disk: a write takes 300 ms.* 2 ms.*slows the writes of all/,
  ],
  ["one of three", 3, [slow(2)], /no fast voter to spare/],
  ["one of five", 5, [slow(2)], /one fast voter less/],
  ["two of three", 3, [slow(2), slow(3)], /all writes are slow/],
  [
    "a state machine",
    3,
    [slow(2, { cause: "state-machine", othersMs: 0 })],
    /less than 1 ms.*Calls there are slow/,
  ],
  ["a link", 3, [slow(3, { cause: "network", peer: 2 })], /^The link between node 2 and node 3/],
  ["an unknown cause", 3, [slow(2, { cause: "constructor" })], /^Node 2 has a slow machine/],
])("the finding says what is slow and what follows, for %s", async ([, count, members, text]) => {
  const [finding] = explainSlowness(await statusOf(count, members));
  expect(finding?.message).toMatch(text);
  expect(finding?.severity).toBe("info");
});

test("a node that no longer votes is not named", async () => {
  expect(explainSlowness(await statusOf(3, [slow(4), slow(2, { peer: 4 })]))).toEqual([]);
});

test("an instance is called by its name, and gets no advice on priorities", async () => {
  const status = await statusOf(3, [slow(2, { cause: "network" })]);
  expect(explainSlowness(status)[0]?.remedy).toContain("priority");
  const forming = { instances: [{ id: 2, name: "web-b" }] } as unknown as ReplicaStatus["forming"];
  const [finding] = explainSlowness({ ...status, forming });
  expect(finding?.message).toMatch(/^web-b \(node 2\) has a slow network/);
  expect(finding?.remedy).toMatch(/replace web-b \(node 2\)\.$/);
});

test("a group lists a slow member once, with the figure of its leader", async () => {
  const cluster = await Cluster.ready(3);
  const reports = [...cluster.followers, cluster.leader].map(({ replica }, position) => {
    const own = { ...replica.status(), slowMembers: [slow(2, { ms: 300 + position })] };
    return { kind: "reached", endpoint: "", status: { ...own, findings: explain(own) } } as const;
  });
  expect(explainGroup(reports).map(({ message }) => message)).toEqual([
    expect.stringContaining("302 ms"),
  ]);
});

test.for([
  { from: 1, term: 4, ending: " to node 2, which is much faster" },
  { from: 1, term: 2, ending: "" },
  { from: 3, term: 4, ending: "" },
])(
  "only its own handover explains the end of a leadership: from $from in term $term",
  ({ from, term, ending }) => {
    const event = withHandover(
      { kind: "role-changed", role: "follower", term: 5, reason: "transferred" },
      { status: () => ({ id: 1, lastHandover: { from, to: 2, term, reason: "slow" } }) },
    );
    expect(reportedEventOf(1, event, 0)?.text).toBe(
      `Node 1 is no longer the leader: it handed leadership over${ending}.`,
    );
  },
);

test("a member that has gone down is not called slow", async () => {
  const status = await statusOf(
    3,
    [1, 2, 3].map((id) => slow(id)),
  );
  expect(explainSlowness({ ...status, connected: [] }).map(({ peers }) => peers)).toEqual([
    [status.id],
  ]);
});
