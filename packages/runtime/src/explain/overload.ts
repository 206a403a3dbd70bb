import type { Finding } from "../api/finding.ts";
import type { Bottleneck } from "../api/observations.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { span } from "./words.ts";

const words: Readonly<Record<Bottleneck, readonly [name: string, remedy: string]>> = {
  network: ["the network", "give the members faster links"],
  disk: ["a disk", "give the members faster disks"],
  "state-machine": [
    "the state machine",
    "make apply faster, for example with one transaction for each call",
  ],
  processor: ["the processor", "give the members more processor time"],
};

/** A member of a later version may name a bottleneck that this one does not know. */
function wordsFor(bottleneck: Bottleneck | undefined): readonly [name: string, remedy: string] {
  const isKnown = bottleneck !== undefined && Object.hasOwn(words, bottleneck);
  return isKnown ? words[bottleneck] : ["the group", "allow a longer timeout"];
}

/** Completes the sentence "Earlier commands are waiting for …" of an error. */
export function causeOfWaiting(bottleneck: Bottleneck | undefined): string {
  const [name, remedy] = wordsFor(bottleneck);
  return `${name}: write less at a time, or ${remedy}`;
}

/** What limits a group that makes progress, but gets more commands than it can take. */
export function explainOverload({
  id,
  overload,
  strain,
  electionTimeoutMs,
}: ReplicaStatus): readonly Finding[] {
  const isStalled = Math.max(strain.commitStalledMs, strain.applyStalledMs) > electionTimeoutMs;
  if (overload === undefined || isStalled) return [];
  const isPool = overload.bottleneck === "disk" && strain.poolWaitMs !== undefined;
  const [name, remedy] = isPool
    ? ["the thread pool", "raise UV_THREADPOOL_SIZE"]
    : wordsFor(overload.bottleneck);
  return [
    {
      code: "overloaded",
      severity: "warning",
      message:
        `Commands have been arriving faster at node ${id} than the group completes them for ` +
        `${span(overload.forMs)}, and the bottleneck is ${name}. They wait, and fail as busy if ` +
        "their time runs out.",
      remedy: `Write less at a time, or ${remedy}.`,
    },
  ];
}
