import { confStateOf, newConfChange } from "@quorate/core";
import { expect, test } from "vitest";
import { retelling } from "./plan.ts";
import { MemberRecorder, newsCountMax, recordIntervalMs } from "./recorder.ts";
import {
  applyMembersDelta,
  contextOf,
  type Membership,
  membershipChanged,
  memberOf,
  newMemberTable,
} from "./table.ts";
import type { Introduction } from "../api/ports.ts";

function named(byte: number): Uint8Array {
  return new Uint8Array(16).fill(byte);
}

function said(id: number, address: string, log = id): Introduction {
  return { id, address, incarnation: named(log) };
}

const addresses = [
  [1, "a"],
  [2, "b"],
  [3, ""],
] as const;
const origin = { id: named(0), founders: [1, 2] };
const start: Membership = {
  confState: { ...confStateOf([1, 2]), learners: [3] },
  table: { ...newMemberTable(addresses), origin },
};

/** The membership after `recorder` has recorded what it wants to, if anything. */
function record(recorder: MemberRecorder, membership: Membership, now = 0): Membership {
  const table = recorder.take(membership, now);
  if (table === undefined) return membership;
  recorder.onTried(now);
  const after = { ...membership, table };
  recorder.onChanged(membership, after);
  return after;
}

test("MemberRecorder records all that is new of members in one go", () => {
  const recorder = new MemberRecorder();
  for (const node of [said(2, "b2"), said(3, "c"), said(1, "")]) recorder.onSeen(node);
  const after = record(recorder, start);
  expect(after.table.members).toEqual([
    { id: 1, address: "a", incarnation: named(1), priority: 0 },
    { id: 2, address: "b2", incarnation: named(2), priority: 0 },
    { id: 3, address: "c", incarnation: named(3), priority: 0 },
  ]);
  // There is nothing left to record.
  expect(recorder.isDue(after.table, Number.MAX_SAFE_INTEGER)).toBe(false);
});

test("MemberRecorder records where the group began, if its log does not say so", () => {
  const recorder = new MemberRecorder();
  const bootstrap = { ...start, table: newMemberTable(addresses) };
  expect(recorder.isDue(bootstrap.table, 0)).toBe(true);
  expect(recorder.take(bootstrap, 0, origin)).toEqual(start.table);
  expect(recorder.take(start, 0, { id: named(9), founders: [] })).toBeUndefined();
});

test("MemberRecorder records no log of a node that is not where it is expected", () => {
  const connected = new Set<number>();
  const recorder = new MemberRecorder((id) => connected.has(id));
  recorder.onSeen(said(2, "b2"));
  expect(recorder.take(start, 0)).toBeUndefined();
  expect(recorder.isDue(start.table, 0)).toBe(false);
  connected.add(2);
  recorder.onConnected(2);
  expect(recorder.isDue(start.table, 0)).toBe(true);
  const after = record(recorder, start);
  expect(memberOf(after.table, 2)?.incarnation).toEqual(named(2));
  // Where a known one has moved to is told before anybody can connect to it.
  connected.clear();
  recorder.onSeen(said(2, "b3"));
  expect(memberOf(record(recorder, after).table, 2)?.address).toBe("b3");
});

test("MemberRecorder keeps to its pace", () => {
  const recorder = new MemberRecorder();
  expect(recorder.isDue(start.table, 0)).toBe(false);
  recorder.onSeen(said(2, "b2"));
  expect(recorder.isDue(start.table, 0)).toBe(true);
  expect(recorder.take(start, 0)).toBeDefined();
  expect(recorder.isDue(start.table, 0)).toBe(true);
  recorder.onTried(0);
  // A log cannot wait, but an address can.
  expect(recorder.isDue(start.table, 0)).toBe(true);
  const { table } = record(recorder, start);
  recorder.onSeen(said(2, "b3"));
  expect(recorder.isDue(table, recordIntervalMs - 1)).toBe(false);
  expect(recorder.isDue(table, recordIntervalMs)).toBe(true);
  // A node that is not a member is checked again after a while.
  const other = new MemberRecorder();
  other.onSeen(said(7, "g"));
  expect(other.take(start, 0)).toBeUndefined();
  expect(other.isDue(start.table, recordIntervalMs - 1)).toBe(false);
});

test("MemberRecorder never records another log than the one that is known", () => {
  const recorder = new MemberRecorder();
  recorder.onSeen(said(2, "b"));
  const known = record(recorder, start);
  recorder.onSeen(said(2, "b", 99));
  expect(recorder.take(known, 5000)).toBeUndefined();
  recorder.onSeen(said(2, "b3", 99));
  const moved = record(recorder, known, 9000);
  expect(memberOf(moved.table, 2)).toMatchObject({ address: "b3", incarnation: named(2) });
});

test("MemberRecorder lets those go who are leaving, until they have gone", () => {
  const recorder = new MemberRecorder();
  const changes = [{ kind: "remove", id: 2 }] as const;
  const left = membershipChanged(start, newConfChange(changes, "auto", contextOf(start.table)));
  expect(recorder.isDue(left.table, 0)).toBe(true);
  const told = recorder.take(left, 0) ?? start.table;
  expect(told).toEqual(left.table);
  const gone = membershipChanged(left, retelling(left.confState, told));
  expect(gone).toMatchObject({ confState: left.confState, table: { removed: [2], leaving: [] } });
  expect(recorder.isDue(gone.table, recordIntervalMs)).toBe(false);
});

test("MemberRecorder remembers who is no member yet", () => {
  const recorder = new MemberRecorder();
  recorder.onSeen(said(4, "d"));
  expect(recorder.take(start, 0)).toBeUndefined();
  const joined: Membership = {
    confState: { ...start.confState, learners: [3, 4] },
    table: applyMembersDelta(start.table, { set: newMemberTable([[4, "d"]]).members, removed: [] }),
  };
  recorder.onChanged(start, joined);
  const after = record(recorder, joined, recordIntervalMs);
  expect(memberOf(after.table, 4)?.incarnation).toEqual(named(4));
});

test("MemberRecorder does not bring an address back that the group has given up since", () => {
  const recorder = new MemberRecorder();
  // Heard long ago; another leader recorded it, and later another address.
  recorder.onSeen(said(2, "b", 2));
  const moved: Membership = {
    ...start,
    table: applyMembersDelta(start.table, {
      set: newMemberTable([[2, "b2"]]).members,
      removed: [],
    }),
  };
  recorder.onChanged(start, moved);
  const after = record(recorder, moved);
  expect(memberOf(after.table, 2)).toMatchObject({ address: "b2", incarnation: named(2) });
});

test("MemberRecorder does not forget what was said while another address was recorded", () => {
  const recorder = new MemberRecorder();
  recorder.onSeen(said(2, "b3"));
  const moved: Membership = {
    ...start,
    table: applyMembersDelta(start.table, {
      set: newMemberTable([[2, "b2"]]).members,
      removed: [],
    }),
  };
  recorder.onChanged(start, moved);
  expect(memberOf(record(recorder, moved).table, 2)?.address).toBe("b3");
});

test("MemberRecorder forgets the oldest of too many", () => {
  const recorder = new MemberRecorder();
  recorder.onSeen(said(1, "a2"));
  for (let id = 10; id < 10 + newsCountMax - 1; id++) recorder.onSeen(said(id, "x"));
  expect(recorder.take(start, 0)).toBeDefined();
  recorder.onSeen(said(10 + newsCountMax, "x"));
  expect(recorder.take(start, 0)).toBeUndefined();
});
