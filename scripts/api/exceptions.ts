import type { Exceptions } from "./compatibility.ts";

/**
 * How today's declarations may differ from those of the releases. Anything else fails `npm run check`.
 * `grown` and `breaks` record where two releases contradict each other, and nothing new joins them.
 */
export const exceptions: Exceptions = {
  // Programs are to expect codes and kinds that they do not know.
  growing: [
    "ApiErrorCode",
    "DiskLack",
    "ErrorCode",
    "findingCodes",
    "frameTypes",
    "InvariantNumber",
    "Message",
    "WholeCoverageKind",
  ],
  // Later programs read the new members, so these cannot become optional. The changelog names them.
  grown: {
    "0.1.0": [
      "CompleteReplicaOptions",
      "CompleteSnapshotOptions",
      "HttpServer",
      "Observations",
      "Peer_2", // that of quorate/core
      "ReplicaFigures",
      "ReplicaStatus",
    ],
    "0.2.0": ["CompleteReplicaOptions", "JobStatus", "MemberStore", "Store"],
  },
  // Those of 0.1.0 changed in 0.2.0, whose programs need them as they are. The changelog names them.
  breaks: {
    "0.1.0": [
      // They also take strings. Implementations for bytes alone still compile: see programs/0.1.0.
      "Replica.propose",
      "Session.propose",
      // It has the old result where 0.1.0 had it, in `@quorate/server/testing`: see programs/0.1.0.
      "decodeSession",
      // What programs give for these still fits. To read one back, or to call it, needs the wider type.
      "Audience.recorder",
      "ClientCredentials.tls",
      "HttpServerOptions.metrics",
      "Vocabulary.readInput",
      "Vocabulary.readOutput",
      // Their results are unions without a published name, which have gained members.
      "parseWholeScenario",
      "resourceOf",
    ],
  },
};
