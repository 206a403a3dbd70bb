import {
  type KeyValue,
  type Operation,
  type OperationResult,
  type RawChange,
  series,
} from "@quorate/store";
import { format, plainJson, testReleasedBytes } from "../../../scripts/suite/released-bytes.ts";
import type { MembersAnswer, PlanAnswer } from "../src/api/admin-answer.ts";
import { answerEvent, decodeBatch, decodeBatchedAnswer, encodeBatch } from "../src/api/batch.ts";
import type { JobAnswer, ListAnswer } from "../src/api/coordination.ts";
import { ApiError, errorJson } from "../src/api/error.ts";
import { JsonFields } from "../src/api/json-fields.ts";
import {
  decodeIncrement,
  incrementedIn,
  incrementedJson,
  incrementJson,
} from "../src/api/store/increment-json.ts";
import { decodeOperation, operationJson } from "../src/api/store/operation-json.ts";
import { resultIn, resultJson } from "../src/api/store/result-json.ts";
import { batchEvents } from "../src/api/store/watch-events.ts";
import { decodeWatchList, encodeWatchList } from "../src/api/store/watch-list.ts";
import { decodeRefusal } from "../src/calls/decode.ts";
import { EventReader } from "../src/store/event-reader.ts";

const entry: KeyValue = {
  key: "a",
  value: "\xff",
  createRevision: 1,
  modRevision: 7,
  version: 3,
  lease: "a1",
  index: 4,
};
const value = Buffer.from("v");
const operation: Operation = series({
  kind: "transaction",
  comparisons: [
    { key: "a", is: "=", target: "version", operand: 1 },
    { key: "a", end: "c", is: "!=", target: "createRevision", operand: 2 },
    { key: "a", is: "<", target: "modRevision", operand: 3 },
    { key: "a", is: ">", target: "value", operand: value },
    { key: "a", is: "=", target: "lease", operand: "a1" },
  ],
  success: [
    {
      kind: "put",
      key: "a",
      value,
      lease: "a1",
      ttlMs: 4,
      keepValue: false,
      keepLease: true,
      previous: true,
    },
    { kind: "delete", key: "a", previous: true },
  ],
  failure: [
    {
      kind: "range",
      key: "a",
      revision: 5,
      limit: 6,
      bytesMax: 7,
      sortBy: "key",
      descending: true,
      keysOnly: true,
      count: "also",
      modRevisionMin: 8,
      modRevisionMax: 9,
      createRevisionMin: 10,
      createRevisionMax: 11,
    },
    { kind: "range", key: "a", count: "only" },
  ],
});
const result: OperationResult = {
  kind: "transaction",
  succeeded: true,
  results: [
    { kind: "put", previous: entry, lease: "a1" },
    { kind: "delete", count: 1, previous: [entry] },
    { kind: "range", entries: [entry], more: true, count: 2 },
  ],
};
const deleted: KeyValue = { ...entry, value: "", createRevision: 0, version: 0, lease: "" };
const confState = {
  voters: [1],
  votersOutgoing: [2],
  learners: [3],
  learnersNext: [4],
  autoLeave: true,
};

testReleasedBytes(import.meta.url, {
  Operation: format({
    decode: decodeOperation,
    encode: (given) => JSON.stringify(operationJson(given)),
    values: [operation],
  }),
  OperationResult: format({
    decode: (bytes) => resultIn(JsonFields.parse(bytes)),
    encode: (given) => JSON.stringify(resultJson(given)),
    values: [result],
  }),
  Increment: format({
    decode: decodeIncrement,
    encode: (given) => JSON.stringify(incrementJson(given)),
    values: [{ key: "a", by: 1, max: 2, min: -3, ttlMs: 4, restarts: true }],
  }),
  Incremented: format({
    decode: (bytes) => incrementedIn(JsonFields.parse(bytes)),
    encode: (given) => JSON.stringify(incrementedJson(given)),
    values: [{ succeeded: true, value: 1, lease: "a1", isNewLease: true, leftMs: 2 }],
  }),
  WatchList: format({
    decode: decodeWatchList,
    encode: encodeWatchList,
    values: [
      [
        {
          request: { key: "a", end: "c", from: 8, only: "put", previous: true },
          count: 2,
          orLater: true,
        },
        { request: { key: "a", only: "delete" }, count: 0, orLater: false },
      ],
    ],
  }),
  WatchEvents: format<RawChange[]>({
    decode: (bytes) =>
      new EventReader().push(bytes.toString()).flatMap(({ change }) => change ?? []),
    encode: (changes) =>
      [
        ...batchEvents({ changes, revision: 7, isCurrent: true }, { revision: 6, count: 0 }, 1),
      ].join(""),
    values: [
      [],
      [
        { kind: "put", entry, previous: entry },
        { kind: "delete", entry: deleted, previous: undefined },
      ],
    ],
  }),
  Batch: format({
    decode: decodeBatch,
    encode: encodeBatch,
    values: [[{ method: "PUT", path: "/v1/kv/a", headers: { "if-match": "1" }, body: value }]],
  }),
  BatchedAnswer: format({
    decode: (bytes) => decodeBatchedAnswer(bytes.subarray("data: ".length)),
    encode: answerEvent,
    values: [{ request: 1, status: 200, isReplay: true, json: "{}" }],
  }),
  ApiError: format({
    decode: (body) => decodeRefusal({ method: "PUT", status: 503, headers: {}, body }),
    encode: (error) => JSON.stringify(errorJson(error)),
    values: (["not-applied", "unknown"] as const).map(
      (outcome) =>
        new ApiError("unavailable", "not now", {
          status: 503,
          outcome,
          compactedRevision: 1,
          wasRestored: true,
          needsLogin: true,
          waitsFor: "a leader",
        }),
    ),
  }),
  MembersAnswer: plainJson<MembersAnswer>(
    {
      index: 5,
      confState,
      members: [{ id: 1, role: "voter", address: "a:1", priority: 6, incarnation: "00ff" }],
      removed: [7],
    },
    { index: 5, confState, members: [], removed: [], isSelfForming: true },
  ),
  PlanAnswer: plainJson<PlanAnswer>({
    index: 5,
    steps: [
      {
        transition: "auto",
        changes: [],
        catchUp: [3],
        joint: confState,
        confState,
        faultsToleratedJoint: 0,
        faultsTolerated: 1,
        warnings: [{ kind: "voters-unreachable", message: "node 2" }],
      },
    ],
    confState,
  }),
  ListAnswer: plainJson<ListAnswer<"jobs">>({ atMs: 1, items: [], more: true, next: "b" }),
  JobAnswer: plainJson<JobAnswer>({ slot: 1 }),
});
