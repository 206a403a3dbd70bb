import type { InstanceView } from "@quorate/runtime";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import type { TargetScan } from "../backup/rights.ts";
import { type Closing, emptyRecord } from "../rules/lease.ts";
import { MemberLease, type MemberLeaseDeps } from "./member.ts";
import { encodeLeaseMessage } from "./messages.ts";

const origin = "a".repeat(32);
const voters = [1, 2, 3];
const leaver = { health: "healthy", isLeaving: true } as InstanceView;

/** The first of three voters, which is leaving and has applied round 10. */
function voter(closing?: Closing): MemberLease {
  const record = encodeLeaseMessage({ ...emptyRecord, round: 10, closing });
  return new MemberLease({
    ...{ clock: new ManualClock(), policy: { waits: false }, gate: { attach() {} } },
    link: { node: { id: 1, confState: { voters } }, lease: () => record },
    stored: { standing: { confirmed: { round: 10, number: 4 }, taken: [], parents: [] } },
    origin: () => origin,
    isDraining: () => true,
  } as unknown as MemberLeaseDeps);
}

/** A target with a backup at index 20. Without a `lease`, its newest claim is of 0.4.0. */
function target(
  claim: { holdMs?: number; index?: number; lease?: { round: number } } = {},
): TargetScan {
  return {
    claim: { origin, index: 20, holdMs: 6000, ...claim },
    claims: [{ number: 5 }],
    backups: [{ number: 5, index: 20 }],
  } as unknown as TargetScan;
}

test("a voter releases the claim alone only beside 0.4.0, and once no backup is under way", () => {
  expect(voter({ id: 10, voters }).ending(target())?.isReleased).toBe(false);
  const mixed = voter({ id: 10, voters, isMixed: true });
  expect(mixed.ending(target())?.isReleased).toBe(true);
  expect(() => mixed.ending(target({ index: 21 }))).toThrow("still saving");
  expect(mixed.ending(target({ lease: { round: 11 } }))).toBeUndefined();
});

test("a member that a leader of 0.4.0 has let go releases the claim, unless the group goes on", () => {
  const member = voter();
  member.onRoster([leaver], false);
  expect(member.ending(target())).toBeUndefined();
  member.onRoster([leaver], true);
  member.onRoster([leaver], false);
  expect(member.ending(target())?.isReleased).toBe(true);
  expect(member.ending(target({ lease: { round: 11 } }))).toBeUndefined();
  member.onRoster([leaver, { ...leaver, isLeaving: false }], true);
  expect(member.ending(target())).toBeUndefined();
});

test("the claim of a last backup keeps a release by 0.4.0, and the group's round", () => {
  expect(voter().claimRequest(target({ holdMs: 0 }))).toMatchObject({
    isReleased: true,
    lease: { round: 10, voters: [], waits: false },
  });
});
