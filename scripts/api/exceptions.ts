import type { Exceptions } from "./compatibility.ts";

/** The functions that have returned a store since 0.2.0. */
const storeMakers = ["connectStore", "defaultStore", "openStore", "storeOver"];

/** The functions that have taken the options of a witness since 0.8.0. */
const replicaMakers = ["openReplica", "startReplica"];

/**
 * How today's declarations may differ from those of the releases. Anything else fails `npm run check`.
 * All lists but `growing` record where two releases contradict each other, and nothing new joins them.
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
  // Later programs read the new members, so these cannot become optional. The changelog refers here.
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
  // Programs of 0.5.0 call `expire` on the stores that these return, and a fake of 0.3.0 is a `Store` without
  // it. So a `Store` cannot fit their results: the changelog has the remedy. The plan of a scenario
  // has gained fields, and parameters of the limiters' methods have become optional.
  narrowed: {
    "0.2.0": [...storeMakers, "parseWholeScenario"],
    "0.3.0": [...storeMakers, "parseWholeScenario", "testGroup"],
    "0.4.0": [...storeMakers, "fakeStore", "fastifyLimitStore", "nestLimitStore", "testGroup"],
  },
  // Later programs pass the new arguments, and their wrappers tell those apart from the old ones, as in
  // programs/0.8.0/wrappers.mts. The changelog has the remedy.
  widened: {
    "0.1.0": [...replicaMakers, "exactlyOnce", "restoreSnapshot"],
    "0.2.0": [
      ...replicaMakers,
      "encodeQuestion",
      "encodeStoreCommand",
      "exactlyOnce",
      "partOf",
      "restoreSnapshot",
    ],
    "0.3.0": [...replicaMakers, "encodeQuestion", "encodeStoreCommand", "exactlyOnce"],
    "0.4.0": [...replicaMakers, "encodeQuestion", "exactlyOnce"],
    "0.5.0": [...replicaMakers, "exactlyOnce"],
    "0.6.0": replicaMakers,
    "0.7.0": replicaMakers,
  },
  // Later programs need both signatures. The changelog has the remedy.
  overloaded: {
    "0.1.0": ["openReplica", "startReplica"],
    "0.2.0": ["defaultStore", "openReplica", "startReplica"],
    "0.3.0": ["openReplica"],
    "0.4.0": ["openReplica"],
  },
  // Later programs use both meanings. The changelog has the remedy.
  ambiguous: [
    "Host in quorate and quorate/sim",
    "RaftNode in quorate and quorate/core",
    "SeededRandom in quorate/core and quorate/testing",
  ],
  // Those of 0.1.0 changed in 0.2.0, whose programs need them as they are. The changelog refers here.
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
