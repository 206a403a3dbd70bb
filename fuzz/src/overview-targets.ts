import { confStateOf } from "@quorate/core";
import { explainGroup, type ReplicaStatus } from "@quorate/runtime";
import * as server from "@quorate/server/internal";
import { type Target, target } from "./target.ts";

const indexes = { firstIndex: 1, persistedIndex: 9, commitIndex: 8, appliedIndex: 8, confIndex: 1 };
const sizes = { uncommittedBytes: 5, proposalBytes: 5, unpersistedBytes: 0, unappliedBytes: 0 };
const stalls = { leaderlessMs: 0, commitStalledMs: 4, applyStalledMs: 0, readStalledMs: 0 };

const status: ReplicaStatus = {
  ...indexes,
  ...sizes,
  id: 1,
  role: "leader",
  term: 2,
  vote: 1,
  leader: 1,
  voters: [1, 2],
  confState: confStateOf([1, 2]),
  snapshotIndex: 0,
  last: { term: 2, index: 9 },
  electionElapsedTicks: 1,
  electionTimeoutTicks: 10,
  leasePromiseTicks: 0,
  hasUnappliedChange: false,
  pendingReadCount: 0,
  transferTarget: 0,
  transferBegun: false,
  stepDownReason: undefined,
  progress: [],
  counters: {
    elections: { started: 1, won: 1 },
    leaderChanges: 1,
    sent: { frames: 7, messages: 8, bytes: 900, droppedFrames: 0 },
    received: { frames: 7, bytes: 800 },
    snapshots: { taken: 0, failed: 0, sent: 0, givenUp: 0, received: 0, restored: 0 },
    proposals: { applied: 6, notApplied: 0, unknown: 0 },
    reads: { answered: 0, failed: 0 },
  },
  links: [{ id: 2, queuedBytes: 0, lagBytes: 5 }],
  logBytes: 4096,
  certificates: [],
  runningMs: 2500.5,
  electionTimeoutMs: 1000,
  peers: [{ id: 2, connected: false, forMs: 9, lostReason: "reset", heardAgoMs: 9, stalledMs: 0 }],
  leaderHeard: undefined,
  election: undefined,
  strain: { ...stalls, writingMs: 0, diskIsStuck: false, diskFullMs: 0, loopLateMs: 1 },
  limits: {
    proposalCountMax: 4096,
    proposalBytesMax: 65_536,
    unpersistedBytesMax: 65_536,
    unappliedBytesMax: 65_536,
    uncommittedBytesMax: Infinity,
  },
  memberChange: { kind: "add", forMs: 3, waiting: { kind: "applied", index: 9 } },
  origin: { id: "00ff", founders: [1, 2] },
  apart: [],
  clusterId: "a group",
  state: "running",
  failure: undefined,
  leadershipEnd: "transferred",
  connected: [],
  pending: { proposals: 1, reads: 0, calls: 1 },
  snapshots: { sending: [], receiving: undefined },
  digest: undefined,
  diskLacks: undefined,
  memory: { stateBytes: 10, logBytes: 20, bytesMax: 4096, isExhausted: false },
};

const report = {
  run: "a run",
  atMs: 1_700_000_002_500,
  version: "0.1.0",
  status,
  findings: [{ code: "peer_silent", severity: "warning", message: "M.", remedy: "", peers: [2] }],
  members: [{ id: 1, role: "voter", address: "a:1", priority: 0 }],
  samples: [{ atMs: 1_700_000_001_000, appliedCount: 6, syncMs: 0.5, syncMsMax: 2 }],
  events: [{ atMs: 1_700_000_000_300, kind: "leader-changed", severity: "info", text: "Leads." }],
  eventCount: 1,
} as const;

/** What a member tells about itself. Whatever is accepted can be compared with the reports of others. */
export const reportTarget: Target = target(
  (bytes) => {
    const decoded = server.decodeReport(bytes);
    explainGroup(
      [decoded, report].map((each) => ({
        kind: "reached",
        endpoint: "a:1",
        status: { ...each.status, version: each.version, findings: each.findings },
      })),
    );
    return decoded;
  },
  [server.encodeReport(report)],
  { name: "decodeReport", share: 0.5, encode: server.encodeReport },
);

/** The question for that. */
export const reportQuestionTarget: Target = target(
  server.decodeReportQuestion,
  [server.encodeReportQuestion({ run: "a run", fromMs: 1_700_000_001_000, eventCount: 3 })],
  { share: 0.5, encode: server.encodeReportQuestion },
);

/** What a host tells of all its copies. */
export const hostReportTarget: Target = target(
  server.decodeHostReport,
  [
    jsonOf({
      atMs: 5000.5,
      findings: report.findings,
      memoryBytes: 4096,
      logBytes: 65_536,
      copies: [{ name: "carts/7", term: 2, leader: 1, appliedIndex: 9, severity: "warning" }],
    }),
  ],
  { name: "decodeHostReport", share: 0.5, encode: jsonOf },
);

function jsonOf(value: object): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}
