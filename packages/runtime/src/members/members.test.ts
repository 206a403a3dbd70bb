import { RaftError, RaftNode } from "@quorate/core";
import { expect, test } from "vitest";
import { fakeComponents } from "../../test/fake-components.ts";
import { SeededRandom } from "../testing/seeded-random.ts";
import { decodeChanged, encodeChangeMembers } from "./codec.ts";
import { Members } from "./members.ts";
import { newMemberTable } from "./table.ts";

/** The only voter, which leads, and has just been asked to change its priority to 5. */
function newChanging() {
  const node = new RaftNode(1, []);
  const membership = { confState: node.confState, table: newMemberTable([[1, "host-1"]]) };
  const components = fakeComponents({
    options: {
      id: 1,
      address: "host-1",
      random: new SeededRandom(1),
      tickMs: 100,
      electionTimeoutTicks: 10,
      network: { setPeers() {}, setRemoved() {}, setOrigin() {} },
    },
    node,
    log: { incarnation: new Uint8Array(16).fill(1) },
    events: { emit() {} },
    network: { contacts: { isConnected: () => true, onMembers() {} }, isAway: () => false },
    calls: { admission: { refusal: () => undefined } },
    witnesses: {},
  });
  const members = new Members(components, membership, []);
  Object.assign(components, { members });
  /** Persists and applies all that the core has, without a call of `observe`. */
  const applyAll = (): void => {
    while (node.hasReady) {
      const ready = node.ready();
      members.onEntriesApplied(ready.committed);
      node.advance(ready);
      members.onApplied();
    }
  };
  node.campaign();
  applyAll();
  const replies: unknown[] = [];
  members.perform(
    encodeChangeMembers({ wish: { kind: "update", id: 1, priority: 5 }, ifIndex: undefined }),
    (result) => replies.push(result instanceof RaftError ? result.code : decodeChanged(result)),
    () => {},
  );
  return { node, members, applyAll, replies };
}

test("a change that is applied is done, even if leadership is lost in the same moment", () => {
  const { node, members, applyAll, replies } = newChanging();
  applyAll();
  node.stepDown();
  members.observe();
  expect(replies).toMatchObject([{ membership: { table: { members: [{ priority: 5 }] } } }]);
});

test("leadership lost and won again is lost: others may have changed what was looked at", () => {
  const { node, members, applyAll, replies } = newChanging();
  node.stepDown();
  node.campaign();
  applyAll();
  expect(node.role).toBe("leader");
  members.observe();
  expect(replies).toEqual(["leadership_lost"]);
});
