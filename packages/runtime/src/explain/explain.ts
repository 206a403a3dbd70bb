import { none } from "@quorate/core";
import type { ReplicaStatus } from "../api/status.ts";
import { explainBackground } from "./background.ts";
import { explainCertificates } from "./certificates.ts";
import { explainFiles } from "./files.ts";
import { explainForming } from "./forming.ts";
import { explainHosted } from "./hosted.ts";
import { explainLeader } from "./leader.ts";
import { explainIdempotency } from "./idempotency.ts";
import { explainMemory } from "./memory.ts";
import { explainEnd, explainNode } from "./node.ts";
import { explainOrigins } from "./origin.ts";
import { explainOverload } from "./overload.ts";
import { explainLinks, explainPeers, explainWork } from "./peers.ts";
import { explainSlowness } from "./slowness.ts";
import { explainTiming } from "./timing.ts";
import { explainVoterKinds } from "./voter-kinds.ts";
import { explainWitness } from "./witness.ts";
import { explainWitnessBehind } from "./witness-behind.ts";
import { type Finding, ranked } from "../api/finding.ts";

/** What the status of a node of an earlier version may lack. */
const nothingKnown = {
  apart: [],
  certificates: [],
  memory: { stateBytes: 0, logBytes: 0, bytesMax: undefined, isExhausted: false },
} satisfies Partial<ReplicaStatus>;

/**
 * Explains the state of a replica beyond its numbers: why there is no leader, why nothing is committed or
 * applied, why calls are refused or wait, who is missing, and what is in progress, each with what to do
 * about it. The most important finding comes first. Empty if all is well. The same status always gives the
 * same text. The status may come from a node of another version.
 *
 * For a group of a host, the findings name hosts. They are those of the copy on that host, so there are none
 * if the host has no copy that runs and votes.
 */
export function explain(given: ReplicaStatus): readonly Finding[] {
  // A host explains a thousand statuses at a time, and copying each would take most of that time.
  const isWhole = Object.keys(nothingKnown).every((name) => name in given);
  const status: ReplicaStatus = isWhole ? given : { ...nothingKnown, ...given };
  if (status.hosted !== undefined) return explainHosted(status, () => explainReplica(status));
  return explainReplica(status);
}

function explainReplica(status: ReplicaStatus): readonly Finding[] {
  const end = explainEnd(status);
  if (end !== undefined) return [end];
  // A node that has withdrawn from its group knows nothing more about it.
  if (status.fileTrouble?.isDeleted === true) return explainFiles(status);
  const { forming } = status;
  const findings = [
    ...explainFiles(status),
    ...explainNode(status),
    ...explainOverload(status),
    ...explainMemory(status),
    ...explainIdempotency(status),
    ...explainCertificates(status),
    ...explainLinks(status),
    ...(forming === undefined ? explainFixed(status) : explainForming({ ...status, forming })),
    ...explainSlowness(status),
    ...explainTiming(status),
    ...explainVoterKinds(status),
    ...explainWitness(status),
    ...explainWitnessBehind(status),
    ...explainWork(status),
  ];
  return ranked([...findings, ...explainBackground(status, findings)]);
}

/** What a fixed member knows about its group. */
function explainFixed(status: ReplicaStatus): readonly Finding[] {
  const origins = explainOrigins(status);
  // A node without data avoids elections beside a group that exists, and the finding about that group says so.
  const avoidsElections = origins.length > 0 && status.last.index === none;
  const leader = explainLeader(status).filter(
    ({ code }) => !avoidsElections || code !== "election_under_way",
  );
  return [...origins, ...leader, ...explainPeers(status)];
}
