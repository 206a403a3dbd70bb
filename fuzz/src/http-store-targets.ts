import * as client from "@quorate/client/internal";
import * as server from "@quorate/server/internal";
import { type Target, target, textTarget } from "./target.ts";

const ofRequests = { codes: ["invalid_argument", "too_large"], share: 0.5 };
const entry = { key: "a", value: { base64: "/w==" }, modRevision: 8, version: 1, index: 9 };

/** Answers about the store. */
export const storeAnswers: readonly object[] = [
  { revision: 8, storeRevision: 8, count: 2, more: true, entries: [entry] },
  {
    revision: 8,
    index: 9,
    succeeded: true,
    value: -3,
    results: [{ put: { previous: entry } }, { delete: { count: 0 } }],
  },
  { ttlMs: 5, leftMs: 3, keys: ["a"], leases: ["00000000000000a1"], more: false },
];

/** The bodies of transactions. */
export const operationTarget: Target = target(
  client.decodeOperation,
  [
    '{"if":[{"key":"a","is":">","version":0}],"then":[{"put":{"key":"a","value":"ü"}}]}',
    '{"if":[{"prefix":"a","value":{"base64":"/w=="}}],"else":[{"then":[{"get":{"to":"b","limit":1}}]}]}',
    '{"series":true,"then":[{"put":{"key":"a","value":"1"}},{"put":{"key":"a","value":"2"}}]}',
    '{"delete":{"from":"a","previous":true}}',
  ].map((text) => Buffer.from(text)),
  {
    ...ofRequests,
    encode: (operation) => Buffer.from(JSON.stringify(client.operationJson(operation))),
  },
);

/** The bodies of increments. */
export const incrementTarget: Target = target(
  client.decodeIncrement,
  [Buffer.from('{"key":"a","by":-2,"max":5,"ttlMs":100}')],
  {
    ...ofRequests,
    encode: (increment) => Buffer.from(JSON.stringify(client.incrementJson(increment))),
  },
);

/** What several watches, requests and answers share. */
export const sharedTargets: Record<
  "decodeWatchList" | "decodeBatch" | "decodeBatchedAnswer",
  Target
> = {
  decodeWatchList: target(
    client.decodeWatchList,
    [
      '{"watches":[{"key":"a","lastEventId":"8.2","orLater":true},{"prefix":{"base64":"/w=="}}]}',
      '{"watches":[{"from":"a","to":"b","fromRevision":7,"only":"put"}]}',
    ].map((text) => Buffer.from(text)),
    { ...ofRequests, encode: client.encodeWatchList },
  ),
  decodeBatch: target(
    client.decodeBatch,
    [
      '{"requests":[{"method":"GET","path":"/v1/kv?key=a"}]}',
      '{"requests":[{"method":"POST","path":"/v1/leases","headers":{"idempotency-key":"a"},"body":"{}"}]}',
    ].map((text) => Buffer.from(text)),
    { ...ofRequests, encode: client.encodeBatch },
  ),
  decodeBatchedAnswer: target(
    client.decodeBatchedAnswer,
    [Buffer.from('{"request":3,"status":200,"isReplay":true,"body":{"revision":8,"index":9}}')],
    ofRequests,
  ),
};

/** The queries of lists and watches, and streams of events. */
export const httpStoreTargets: readonly Target[] = [
  target(
    (bytes) => client.rangeRequestIn(new client.QueryFields(Buffer.from(bytes).toString("latin1"))),
    ["prefix=a%ff+&limit=3&keysOnly", "from=a&to=b&sortBy=value&count=also"].map((text) =>
      Buffer.from(text),
    ),
    {
      ...ofRequests,
      name: "query of a list",
      encode: (request) => Buffer.from(client.splitTarget(client.pageTarget(request, {})).query),
    },
  ),
  textTarget(
    (query) => server.askedWatchOf(new client.QueryFields(query), ""),
    ["key=a&fromRevision=7&only=put&previous=true&heartbeatMs=500"],
    { ...ofRequests, name: "query of a watch" },
  ),
  textTarget(
    (text) => {
      const reader = new client.EventReader();
      const cut = text.length >> 1;
      const events = [...reader.push(text.slice(0, cut)), ...reader.push(text.slice(cut))];
      if (JSON.stringify(events) !== JSON.stringify(new client.EventReader().push(text))) {
        throw new Error("the events depend on where the stream is cut");
      }
    },
    [
      `id: 8.1\ndata: ${JSON.stringify({ kind: "put", ...entry })}\n\n`,
      'event: progress\r\nid: 8\r\ndata: {"isCurrent":true}\r\n\r\n: hello\n\nevent: end\ndata: {}\n\n',
      'event: end\ndata: {"watch":2,"code":"compacted","message":"","outcome":"not-applied"}\n\n',
    ],
    { ...ofRequests, name: "EventReader" },
  ),
  textTarget((hex) => client.idempotencyOf({ "x-quorate-idempotency-hex": hex }), ["00ff"], {
    ...ofRequests,
    name: "idempotencyOf, bytes",
  }),
];
