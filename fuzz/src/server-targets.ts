import {
  decodePlainCommand,
  decodePlainResult,
  encodePlainCommand,
  encodePlainResult,
} from "@quorate/store";
import * as client from "@quorate/client/internal";
import { decodeText } from "@quorate/core";
import * as etcd from "@quorate/etcd/internal";
import * as server from "@quorate/server/internal";
import { encodeData } from "@quorate/typed";
import {
  httpStoreTargets,
  incrementTarget,
  operationTarget,
  sharedTargets,
  storeAnswers,
} from "./http-store-targets.ts";
import { hostReportTarget, reportQuestionTarget, reportTarget } from "./overview-targets.ts";
import { type DecoderOf, type Target, target, textTarget } from "./target.ts";

const key = Buffer.from("a key/\u00fc");
const value = Buffer.from("a value");

/** Bodies of POST requests, as JSON. */
export const bodies: readonly Uint8Array[] = [
  { kind: "add", id: 4, address: "10.0.0.4:7001", as: "voter", priority: 0, ifIndex: 3 },
  { kind: "remove", id: 4, dryRun: true },
  { kind: "promote", id: 4, timeoutMs: 1000 },
  { kind: "replace", id: 2, by: { id: 5, address: "10.0.0.5:7001" } },
  { kind: "set", voters: [1, 3, { id: 5, address: "10.0.0.5:7001" }], learners: [] },
  { kind: "update", id: 3, address: "10.0.0.33:7001", priority: 10 },
  { to: 2 },
  {},
].map((body) => Buffer.from(JSON.stringify(body)));

/** Request targets. */
export const paths: readonly string[] = [
  `/v1/kv/${client.encodeKey(key)}`,
  "/v1/kv/a?consistency=local&stalenessMsMax=100&atLeast=3",
  "/v1/kv/a?consistency=lease",
  "http://localhost:8001/v1/kv/%00%ff+/b",
  "/v1/sessions/7",
  "/v1/members",
  "/v1/leader",
  "/v1/snapshot",
  "/v1/status?index=7",
  "/healthz",
  "/readyz",
];

const confState = { voters: [1, 2], votersOutgoing: [], learners: [3], learnersNext: [] };
const answers = [
  ...storeAnswers,
  { index: 4, previousIndex: 3 },
  { code: "busy", message: "too much", outcome: "not-applied" },
  { index: 4, confState, members: [], removed: [5] },
  { index: 4, confState, steps: [] },
  { leader: 2, forgotten: 1, term: 3, bytes: 100, index: 4, session: 9 },
  {
    ...{ id: 1, role: "leader", term: 2, leader: 1, commitIndex: 3, appliedIndex: 3 },
    ...{ firstIndex: 1, snapshotIndex: 0, confState, confIndex: 0, transferTarget: 0, pid: 9 },
    ...{ snapshots: { sending: [] }, last: { index: 3 }, progress: [{ id: 2, matchIndex: 3 }] },
    ...{ clusterId: "docs", connected: [2] },
    findings: [{ code: "peer_silent", severity: "warning", message: "it is", remedy: "see" }],
  },
].map((answer) => Buffer.from(JSON.stringify(answer)));

/** Tests a function that reads an answer with hostile bodies. */
function replyTarget<Value>(
  read: (reply: Parameters<typeof client.decodeIndex>[0]) => Value,
): Target {
  const head = { method: "GET", status: 200 } as const;
  const headers = { "x-quorate-index": "7" };
  return target((bytes) => read({ ...head, headers, body: Buffer.from(bytes) }), answers, {
    name: `${read.name} of a reply`,
    codes: ["bad_answer"],
    share: 0.5,
  });
}

const raftAttributes = {
  id: "8e9e05c52164694d",
  name: "a",
  peerUrls: ["http://a:2380"],
  isVoteDue: true,
};
const ofRequests = { codes: ["invalid_argument"] };
const ofLimited = { codes: ["invalid_argument", "too_large"] };
const typedCalls = ['{"args":["apple",2]}', '{"data":"DAA="}'].map((text) => Buffer.from(text));

/** All decoders that these packages use internally. If one is missing here, this does not compile. */
const decoders: Readonly<
  Record<DecoderOf<typeof client & typeof etcd & typeof server> | "decodeText", Target>
> = {
  decodeChange: target(server.decodeChange, bodies, ofRequests),
  decodeTransfer: target(server.decodeTransfer, bodies, ofRequests),
  decodeSnapshotRequest: target(server.decodeSnapshotRequest, bodies, ofRequests),
  decodeHostChange: target(
    server.decodeHostChange,
    ['{"kind":"add","id":4,"address":"a:1"}', '{"kind":"drain","id":1}'].map((text) =>
      Buffer.from(text),
    ),
    ofRequests,
  ),
  decodeRestoreHead: textTarget(
    server.decodeRestoreHead,
    [
      '{"name":"a","count":0,"copies":3,"hosts":[1],"states":[{"index":3,"term":1,"contentBytes":9,"checksum":7}]}',
    ],
    ofRequests,
  ),
  decodeCall: target((bytes) => client.decodeCall("take", bytes), typedCalls, {
    ...ofRequests,
    name: "decodeCall",
  }),
  decodeWatchedCalls: target(
    client.decodeWatchedCalls,
    [Buffer.from('{"calls":[{"name":"left","args":["a"]},{"name":"all","data":"DAA="}]}')],
    ofLimited,
  ),
  decodeArguments: target(
    (args) => server.decodeArguments({ name: "take", args }),
    [encodeData(["apple", 2, { tags: new Set([1n]), at: new Map([[1, [Uint8Array.of(1)]]]) }])],
    { ...ofLimited, name: "decodeArguments" },
  ),
  decodeKey: textTarget(client.decodeKey, ["a%2fb", client.encodeKey(key)], ofRequests),
  decodeForgotten: replyTarget(client.decodeForgotten),
  decodeIndex: textTarget(
    (index) =>
      client.decodeIndex({
        method: "GET",
        status: 200,
        headers: { "x-quorate-index": index },
        body: Buffer.alloc(0),
      }),
    ["7", "9007199254740991"],
    { name: "decodeIndex", codes: ["bad_answer"] },
  ),
  decodeLeader: replyTarget(client.decodeLeader),
  decodeMembers: replyTarget(client.decodeMembers),
  decodePlan: replyTarget(client.decodePlan),
  decodeRefusal: replyTarget(client.decodeRefusal),
  decodeSession: replyTarget(client.decodeSession),
  decodeSnapshotTaken: replyTarget(client.decodeSnapshotTaken),
  decodeStatus: replyTarget(client.decodeStatus),
  decodeWritten: replyTarget(client.decodeWritten),
  decodeLease: replyTarget(client.decodeLease),
  decodeLeases: replyTarget(client.decodeLeases),
  decodePage: replyTarget(client.decodePage),
  decodeStoreWritten: replyTarget(client.decodeStoreWritten),
  decodeTransacted: replyTarget(client.decodeTransacted),
  decodeIncremented: replyTarget(client.decodeIncremented),
  decodeOperation: operationTarget,
  decodeIncrement: incrementTarget,
  ...sharedTargets,
  decodeHostReport: hostReportTarget,
  decodeReport: reportTarget,
  decodeReportQuestion: reportQuestionTarget,
  parseEventId: textTarget(client.parseEventId, ["7", "8.2"], ofRequests),
  decodeText: target(decodeText, [Buffer.from("\uFEFFa", "utf16le")], { codes: [] }),
  parseLogin: textTarget(server.parseLogin, ["Basic YW5uOnNlY3JldA==", "Bearer a.1"], {
    codes: [],
  }),
  parseRaftAttributes: textTarget(
    etcd.parseRaftAttributes,
    [JSON.stringify(raftAttributes), "null"],
    { codes: [] },
  ),
  parseAttributes: textTarget(
    etcd.parseAttributes,
    ['{"name":"a","clientUrls":["http://a:2379"]}'],
    {
      codes: [],
    },
  ),
  parseTokenKind: textTarget(etcd.parseTokenKind, ["jwt,sign-method=RS256,priv-key=a,ttl=1h0.5s"], {
    codes: ["invalid_options"],
  }),
  parseTokens: textTarget(
    server.parseTokens,
    ["# ours\nthe-first-token-of-all read-only\nthe-second-token-of-all\n"],
    { codes: ["invalid_options"] },
  ),
  parseEndpoint: textTarget(
    client.parseEndpoint,
    ["http://10.0.0.1:8001", "https://[::1]:8001", "https://a.example"],
    ofRequests,
  ),
};

/** Parses the first line of a request. */
function readTarget(text: string): unknown {
  const { path, query } = client.splitTarget(text);
  const resource = client.resourceOf(path);
  switch (resource?.kind) {
    case "key":
      return [client.decodeKey(resource.key), client.readOptionsOf(query)];
    case "status":
      return client.statusIndexOf(query);
    default:
      return client.refuseQuery(query);
  }
}

const wholeValue = {
  status: 200,
  index: 7,
  headers: { etag: '"7"' },
  contentType: "application/octet-stream",
  body: value,
};

/** All functions that read what clients and servers send, or what state machines and operators store. */
export const serverTargets: readonly Target[] = [
  ...Object.values(decoders),
  ...httpStoreTargets,
  target(
    decodePlainCommand,
    [encodePlainCommand({ kind: "put", key, value }), encodePlainCommand({ kind: "delete", key })],
    {
      codes: [],
      encode: (command) =>
        command.kind === "put" || command.kind === "delete" ? encodePlainCommand(command) : [],
    },
  ),
  target(decodePlainResult, [encodePlainResult({ kind: "applied", previousIndex: 3 })], {
    codes: [],
    encode: (result) => (result === undefined ? [] : encodePlainResult(result)),
  }),
  textTarget(readTarget, paths, { ...ofRequests, name: "target of a request" }),
  textTarget((place) => client.idempotencyOf({ "x-quorate-session": place }), ["7.3", "7.3.2"], {
    ...ofRequests,
    name: "idempotencyOf, session",
  }),
  textTarget((text) => client.idempotencyOf({ "idempotency-key": text }), ["a-key-of-a-write"], {
    ...ofRequests,
    name: "idempotencyOf, key",
  }),
  textTarget((text) => server.conditionsOf({ "if-match": text }), ["*", '"7", W/"8"'], {
    ...ofRequests,
    name: "conditionsOf",
  }),
  textTarget(
    (range) => {
      const { body } = server.partOf(wholeValue, { range });
      if (body.length === 0) throw new Error("a part is never empty");
    },
    ["bytes=0-3", "bytes=-2", "bytes=3-"],
    { codes: [], name: "partOf" },
  ),
  textTarget(server.clientAddressOf, ["10.0.0.1", "::ffff:10.0.0.1", "2001:db8::1%eth0", "::1"], {
    codes: [],
  }),
];
