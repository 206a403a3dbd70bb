import {
  backupFilesIn,
  decodeAnswer,
  decodeBackupClaim,
  decodeConfirmation,
  decodeFolderState,
  decodeLeaseRecord,
  decodeQuestion,
  decodeReceipt,
  decodeMemberRequest,
  encodeBackupClaim,
  encodeInstanceMessage as encode,
  encodeLeaseMessage,
} from "@quorate/forming";
import { decodeControlAnswer } from "@quorate/node";
import { type Target, target, textTarget } from "./target.ts";

const origin = "0123456789ab019b5c3f2a0051da7ed0";
const founder = { token: "a", address: "10.0.0.1:7001" };
const founding = { origin, founders: [founder, { token: "b", address: "[fd00::2]:7001" }] };
const empty = {
  ...founder,
  clusterId: "app",
  format: 3,
  continues: false,
  known: ["10.0.0.2:7001"],
};
const standing = {
  origin,
  id: 7,
  last: { term: 2, index: 90 },
  leader: "10.0.0.2:7001",
  leaderlessMs: 0,
  confState: { voters: [2, 7, 8], votersOutgoing: [1, 2, 7] },
};
const card = {
  ...empty,
  member: standing,
  watch: { number: 42, origin, forMs: 900, promisedMs: 5 },
};
const place = { id: 7, zone: "a", host: "grüß", isLeaving: true };
const backup = { savedAt: 1_800_000_000_000, index: 88, failure: "it is full" };
const roster = {
  instances: [{ ...place, health: "behind" as const }],
  otherOrigin: origin,
  backup,
};
const claim = {
  clusterId: "app",
  names: ["app.default.svc"],
  origin,
  replaced: [origin],
  index: 88,
  writtenAt: 1_800_000_000_000,
  holdMs: 30_000,
  hasBackups: true,
  lease: {
    round: 80,
    voters: [{ id: 7, address: founder.address }],
    voterCount: 3,
    waits: false,
    isTested: true,
    mark: { id: "0a", index: 88 },
    closing: { id: 80, ended: [2] },
  },
  source: { origin, index: 5 },
  kept: [12],
};
const record = {
  round: 80,
  named: [7],
  needed: [2, 7],
  closing: { id: 80, voters: [2, 7] },
  isMixed: false,
  terms: [{ id: "0a", term: 2, from: 70 }],
};
const plan = {
  action: "continue",
  summary: "It would.",
  missing: [{ id: 2, address: "" }],
  risks: ["Loss."],
};
const permit = { kind: "timed" as const, term: 2, forMs: 6000, leaseMs: 0, unconfirmed: [2] };
const grant = { permit, writtenRound: 80, restoredIndex: 1 };

type Name =
  | `decode${"Answer" | "BackupClaim" | "FolderState" | "Question" | "Receipt"}`
  | `decode${"MemberRequest" | "Confirmation" | "LeaseRecord" | "ControlAnswer"}`;

/** What instances of a group that forms itself tell one another, and keep. */
export const instanceDecoders: Readonly<Record<Name | "backupFilesIn", Target>> = {
  decodeBackupClaim: target(decodeBackupClaim, [encodeBackupClaim(claim)], {
    codes: ["malformed", "unsupported_version"],
    encode: encodeBackupClaim,
  }),
  backupFilesIn: textTarget(
    (name) => backupFilesIn([{ name, bytes: 1 }]),
    [
      "claim-000000000042.json",
      `backup-000000000042-1800000000000-${origin}-88-3.snap`,
      "monday.snap",
      `${origin}-88.snap.abandoned`,
    ],
    { name: "backupFilesIn", codes: [] },
  ),
  decodeControlAnswer: textTarget(
    decodeControlAnswer,
    [JSON.stringify({ kind: "report", plan, waitsFor: "it has no leader" })],
    { name: "decodeControlAnswer", codes: ["malformed"] },
  ),
  decodeQuestion: target(
    decodeQuestion,
    [
      encode({ kind: "look", card }),
      encode({ kind: "join", card: empty, origin }),
      encode({ kind: "check", card: empty, lastIndex: 7 }),
      encode({ kind: "found", card: { ...empty, accepted: origin }, founding }),
    ],
    { codes: ["malformed", "unknown_message"], encode },
  ),
  decodeAnswer: target(
    decodeAnswer,
    [
      encode({ card, id: 8 }),
      encode({ card: empty, refusal: { code: "unavailable", reason: "it is busy" } }),
    ],
    { encode },
  ),
  decodeMemberRequest: target(
    decodeMemberRequest,
    [
      encode({ ...place, ageMs: 5000, isCaughtUp: true, mayGo: false, lasts: false, checksum: 99 }),
      encode({ kind: "confirm", waives: 80 }),
    ],
    { encode },
  ),
  decodeConfirmation: target(decodeConfirmation, [encodeLeaseMessage({ hasWaived: true })], {
    encode: encodeLeaseMessage,
  }),
  decodeLeaseRecord: target(decodeLeaseRecord, [encodeLeaseMessage(record)], {
    encode: encodeLeaseMessage,
  }),
  decodeReceipt: target(
    decodeReceipt,
    [encode({ commitIndex: 90, mayGo: true, checksum: 99, roster, grant })],
    { encode },
  ),
  decodeFolderState: target(
    decodeFolderState,
    [
      encode({ kind: "member", id: 7, origin }),
      encode({ kind: "accepted", token: "a", founding }),
      encode({ kind: "retiring", reason: "yielded" }),
    ],
    { encode },
  ),
};
