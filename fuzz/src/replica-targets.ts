import { confStateOf } from "@quorate/core";
import {
  decodeSessionCommand,
  decodeSessionRecord,
  decodeSessionResult,
  encodeSessionCommand,
  encodeSessionRecord,
  encodeSessionResult,
  decodeChangeMembers,
  decodeChanged,
  decodeAbilities,
  decodeFlight,
  decodeEntriesResponse,
  decodeEntriesRequest,
  decodeApplyReport,
  decodeQuestion,
  decodeHealthQuestion,
  decodeHealthReport,
  decodeOfferedBytes,
  decodeNode,
  encodeApplyReport,
  encodeChangeMembers,
  encodeChanged,
  encodeAbilities,
  encodeFlight,
  encodeEntriesResponse,
  encodeEntriesRequest,
  encodeQuestion,
  encodeHealth,
  encodeOfferedBytes,
  encodeNode,
  encodeSessions,
  readSessions,
} from "@quorate/runtime";
import type * as replica from "@quorate/runtime";
import { flight } from "./flight-targets.ts";
import { type DecoderOf, type Target, target } from "./target.ts";
import { entries, table } from "./wire-samples.ts";

const command = Buffer.from("a command");
const stamp = 1_700_000_000_000;
const kept = { index: 9, digest: 0xffff_ffff, commandBytes: 3, result: Uint8Array.of(1, 2, 3) };
const view = {
  logTime: stamp,
  sessions: [
    { name: 7, usedAt: 5, ttlMs: 100, floor: 3, results: new Map() },
    { name: "a key", usedAt: 6, ttlMs: 1, floor: 1, results: new Map([[1, kept]]) },
  ],
};
const records = [
  { kind: "table" as const, index: 9, logTime: stamp, count: 2 },
  ...view.sessions.map((session) => ({ kind: "session" as const, index: 9, session })),
];

const changes = [
  { kind: "add", id: 4, address: "127.0.0.1:7004", as: "learner", priority: 2 },
  { kind: "remove", id: 4 },
  { kind: "replace", id: 2, by: { id: 5, address: "127.0.0.1:7005" } },
  { kind: "set", voters: [1, { id: 5, address: "127.0.0.1:7005" }], learners: [3] },
  { kind: "update", id: 3, priority: 1 },
] as const;

const changed = { membership: { confState: confStateOf([1, 2]), table }, index: 9 };
const commands = [
  { kind: "plain", command: Uint8Array.of(0xff, 0x71, 0x73) },
  { kind: "open", stamp, ttlMs: 60_000 },
  { kind: "close", stamp, session: 7 },
  { kind: "command", stamp, session: 7, sequence: 3, floor: 2, command },
  { kind: "once", stamp, ttlMs: 1000, key: command, command },
] as const;
const results = [
  { kind: "applied", result: command },
  { kind: "replayed", index: 9, result: command },
  { kind: "expired" },
] as const;

/** All decoders that the package uses internally. If one is missing here, this does not compile. */
const decoders: Readonly<Record<DecoderOf<typeof replica>, Target>> = {
  decodeChangeMembers: target(
    decodeChangeMembers,
    changes.map((wish) => encodeChangeMembers({ wish, ifIndex: 7 })),
    { codes: ["malformed", "invalid_change"], encode: encodeChangeMembers },
  ),
  decodeChanged: target(decodeChanged, [encodeChanged(changed)], {
    encode: encodeChanged,
  }),
  decodeAbilities: target(
    decodeAbilities,
    [[], ["add", "grüß"]].map((names) =>
      encodeAbilities({ names: new Set(names), formatMax: 1, formatNewest: 2 }),
    ),
    {
      encode: encodeAbilities,
    },
  ),
  decodeFlight: target(decodeFlight, [encodeFlight(flight)], {
    codes: ["malformed", "corrupt", "unsupported_version"],
    share: 0.5,
    encode: encodeFlight,
  }),
  decodeEntriesResponse: target(decodeEntriesResponse, [encodeEntriesResponse(entries)], {
    encode: encodeEntriesResponse,
  }),
  decodeEntriesRequest: target(
    decodeEntriesRequest,
    [0, 2].map((lastTerm) => encodeEntriesRequest({ first: 2, last: 300, lastTerm })),
    { encode: encodeEntriesRequest },
  ),
  decodeApplyReport: target(
    decodeApplyReport,
    [
      encodeApplyReport({
        appliedIndex: 7,
        commitIndex: 300,
        isRestoring: false,
        canLead: true,
        applyMs: 12,
        lastIndex: 320,
        unpersistedCount: 9,
        proposalCount: 400,
        lateMs: 3,
        health: new Uint8Array([123, 125]),
      }),
    ],
    { encode: encodeApplyReport },
  ),
  decodeQuestion: target(
    decodeQuestion,
    [encodeQuestion({ droppableIndex: 70_000, pausesAfterIndex: 9 })],
    { encode: encodeQuestion },
  ),
  decodeOfferedBytes: target(
    decodeOfferedBytes,
    [encodeOfferedBytes(2 ** 33), encodeOfferedBytes(undefined)],
    {
      encode: encodeOfferedBytes,
    },
  ),
  decodeHealthQuestion: target(decodeHealthQuestion, [
    encodeHealth({ suspect: 2 }),
    encodeHealth({
      pings: [1, 3],
      notice: {
        term: 4,
        slow: [{ id: 1, cause: "network", peer: 2, ms: 150, othersMs: 2 }],
        handover: { from: 1, to: 3, term: 4, reason: "slow" },
        futileCount: 1,
        futileAgoMs: 20,
      },
    }),
  ]),
  decodeHealthReport: target(decodeHealthReport, [
    encodeHealth({
      disk: { lowMs: 300, highMs: 310 },
      apply: { lowMs: 9, highMs: 9, steadyMs: 0, watchedMs: 9000, stallCount: 2, stalledMs: 900 },
      loop: { lowMs: 1, highMs: 4 },
      links: [{ id: 2, lowMs: 2, highMs: 3, distanceMs: 2, reachedMs: 9000, silentMs: 40 }],
      unconnected: [3],
      applyWaitMs: 100,
      lateCount: 1,
      isDiskBlocked: false,
      isLeaving: true,
      isLoaded: true,
    }),
  ]),
  decodeNode: target(decodeNode, [0, 300].map(encodeNode), {
    encode: encodeNode,
  }),
  decodeSessionCommand: target(decodeSessionCommand, commands.map(encodeSessionCommand), {
    codes: [],
    encode: (decoded) =>
      decoded.kind === "malformed" || decoded.kind === "unsupported"
        ? []
        : encodeSessionCommand(decoded),
  }),
  decodeSessionRecord: target(decodeSessionRecord, records.map(encodeSessionRecord), {
    codes: ["malformed", "unsupported_version"],
    encode: encodeSessionRecord,
  }),
  decodeSessionResult: target(decodeSessionResult, results.map(encodeSessionResult), {
    codes: [],
    encode: (decoded) => (decoded === undefined ? [] : encodeSessionResult(decoded)),
  }),
};

async function readInHalves(bytes: Uint8Array): Promise<unknown> {
  const cut = bytes.length >> 1;
  return readSessions(chunksOf([bytes.subarray(0, cut), bytes.subarray(cut)]));
}

async function* chunksOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}

/** All functions that read the requests of other replicas, or stored sessions. */
export const replicaTargets: readonly Target[] = [
  ...Object.values(decoders),
  target(readInHalves, [Buffer.concat([...encodeSessions(view)])], {
    name: "readSessions",
    codes: ["malformed", "unsupported_version"],
    share: 0.5,
  }),
];
