import { isJoint, type Message, type Status } from "@quorate/core";
import type { HostState } from "./host-state.ts";
import type { HostInput, HostOutcome } from "./host-step.ts";
import { challengesLeader } from "./timers.ts";

/**
 * Something that a search can claim to reach.
 *
 * - An `ignored request` asks for a vote or a pre-vote at a node that leads, or hears its leader.
 * - A `step-down` follows a failed quorum check.
 * - A `second leader` inherits entries of an earlier term.
 * - A `replaced entry` or a `replaced change` has conflicted with a new leader's log.
 * - A `lost write` needed a sync that a crash has prevented.
 * - `learner`, `promotion`, `removal` and `joint left` mean that a node applies such a change.
 * - A `joint election` is won in a joint configuration, and a `joint restart` ends in one.
 * - `leader removed` means that a leader steps down after its own removal.
 */
export type Situation =
  | "refused pre-vote"
  | "ignored request"
  | "step-down"
  | "second leader"
  | "replaced entry"
  | "lost write"
  | "learner"
  | "promotion"
  | "removal"
  | "replaced change"
  | "joint election"
  | "joint restart"
  | "joint left"
  | "leader removed";

/** The situations that a step of one host shows. */
export function situationsOf(
  host: HostState,
  input: HostInput,
  outcome: HostOutcome,
): readonly string[] {
  const { facts, sent } = outcome;
  const before = host.raft.status();
  const after = outcome.host.raft.status();
  const message = input.kind === "deliver" ? input.message : undefined;
  const isElected = facts.some(({ kind }) => kind === "elected");
  const removed = facts.flatMap((fact) => (fact.kind === "removed" ? fact.entries : []));
  const shown: Record<Situation, boolean> = {
    "refused pre-vote": message?.kind === "pre-vote" && sent.some(isRefusal),
    "ignored request": message !== undefined && challengesLeader(before, message),
    "step-down": input.kind === "lose-quorum" && after.role === "follower",
    "second leader": isElected && before.last.index > 0,
    "replaced entry": removed.length > 0,
    "lost write":
      input.kind === "crash" && host.writes.slice(input.keep).some(({ mustSync }) => mustSync),
    learner: !isLearner(before) && isLearner(after),
    promotion: isLearner(before) && after.voters.includes(after.id),
    removal: before.voters.some((id) => !after.voters.includes(id)),
    "replaced change": removed.some(({ kind }) => kind === "conf-change"),
    "joint election": isElected && isJoint(before.confState),
    "joint restart": input.kind === "crash" && isJoint(after.confState),
    "joint left": isJoint(before.confState) && !isJoint(after.confState),
    "leader removed": facts.some(({ kind }) => kind === "retired"),
  };
  return Object.entries(shown).flatMap(([situation, isShown]) => (isShown ? [situation] : []));
}

function isRefusal(message: Message): boolean {
  return message.kind === "pre-vote-response" && !message.granted;
}

function isLearner({ id, confState }: Status): boolean {
  return confState.learners.includes(id);
}
