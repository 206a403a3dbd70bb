import { version } from "@quorate/node";
import { type FormatStatus, StoreMachine, type StoreStatus } from "@quorate/store";
import { expect, test } from "vitest";
import { storeLines, typedStateLines } from "./store-lines.ts";

function storeOf(format: FormatStatus): StoreStatus {
  return { ...new StoreMachine().figures(), watchCount: 0, format };
}

const waitsFor = [2, 3, 4, 5].map((id) => ({ id, newest: id === 4 ? 0 : 1 }));
const statuses = [
  { id: 1, appliedIndex: 9, store: storeOf({ used: 1, newest: 2, waitsFor }) },
  { id: 2, appliedIndex: 9 },
  { id: 3, appliedIndex: 9, store: storeOf({ used: 1, newest: 1, waitsFor: [] }) },
];

test("storeLines has a remedy for each node that holds the format back", () => {
  expect(storeLines(statuses)[2]).toContain(
    "Upgrade node 2, or restart it without --format-max. Restart node 3 without --format-max. " +
      "Start node 4, or remove it. Upgrade node 5, or restart it without --format-max.",
  );
});

test("storeLines does not ask for an upgrade of a witness", () => {
  const store = storeOf({ used: 1, newest: 2, waitsFor: [{ id: 3, newest: 1 }] });
  const [, why, remedy] = storeLines([{ id: 1, appliedIndex: 9, store, witnesses: [3] }]);
  expect(why).toContain("node 3 is a witness");
  expect(remedy).toContain("Replace node 3 by a server.");
});

test("storeLines does not take a node of another version for one that is limited", () => {
  const store = storeOf({ used: 3, newest: 3, waitsFor: [] });
  const said = ["0.3.0", version].map((each, at) => ({
    id: at + 1,
    appliedIndex: 9,
    store,
    version: each,
  }));
  expect(storeLines(said)[2]).toContain(
    "Upgrade node 1, or restart it without --format-max. Restart node 2",
  );
});

test("storeLines believes no node that has not yet applied the switch", () => {
  const ahead = { id: 4, appliedIndex: 10, store: storeOf({ used: 4, newest: 4, waitsFor: [] }) };
  expect(storeLines([...statuses, ahead])).toEqual([expect.stringContaining("store: format 4")]);
});

test("typedStateLines names the format, and who keeps it from a newer one", () => {
  const waitsFor = [
    { id: 3, newest: 0 },
    { id: 2, newest: 1 },
  ];
  const held = { format: { used: 1, newest: 2, waitsFor } };
  expect(typedStateLines([{}])).toEqual([]);
  expect(typedStateLines([held]).slice(0, 2)).toEqual([
    "typed state: format 1",
    "  held at format 1: node 2 does not agree to a newer one, node 3 does not answer",
  ]);
  const ahead = { format: { used: 2, newest: 2, waitsFor: [] } };
  expect(typedStateLines([held, ahead])).toEqual(["typed state: format 2"]);
});
