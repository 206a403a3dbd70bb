import type { NodeId } from "@quorate/core";
import type { Finding } from "../api/finding.ts";
import type { Bottleneck } from "../api/observations.ts";
import type { SlowMember } from "../api/slowness.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { spareVoters } from "../base/majority.ts";
import { capitalized, named, votersIn } from "./words.ts";

type Words = readonly [part: string, figure: string, check: string];

const words: Readonly<Record<Bottleneck, Words>> = {
  disk: [
    "disk",
    "a write takes",
    "Check what else uses that disk, whether it is throttled, and whether that process reports " +
      "a full thread pool",
  ],
  "state-machine": [
    "state machine",
    "a call of apply takes",
    "Check what apply waits for there, such as a database",
  ],
  processor: [
    "process",
    "its event loop is late by",
    "Give that process more processor time and look for long synchronous work in it",
  ],
  network: [
    "network",
    "a round trip to a majority takes",
    "Check that network for delay and lost packets",
  ],
};

/** A leader of a later version may name a cause that this one does not know. */
const unknownCause: Words = ["machine", "its work takes", "Check that machine"];

/** How long a slow member must have gone unreported before it is warned of again, in milliseconds. */
export const slowMemberMemoryMs = 3_600_000;

/**
 * The voters that the leader has found to be much slower than the others.
 *
 * A voter may be distant or cheap on purpose, and is then named for ever. So the severity is `info`, which
 * no check of health counts, whether it is ours, an earlier version's or a user's. See `deservesNotice`.
 */
export function explainSlowness(status: ReplicaStatus): readonly Finding[] {
  const { slowMembers, confState } = status;
  if (slowMembers === undefined) return [];
  // The list may be older than the last change of members, or than the end of a member's process.
  const voters = votersIn(confState).filter(
    (id) => id === status.id || status.connected.includes(id),
  );
  return slowMembers
    .filter(({ id, peer = id }) => voters.includes(id) && voters.includes(peer))
    .map((slow) => ({
      code: "member_slow",
      severity: "info",
      subject: slow.cause,
      ...(slow.peer === undefined ? aboutMember(slow, status) : aboutLink(slow, slow.peer, status)),
    }));
}

type Description = Pick<Finding, "message" | "remedy" | "peers">;

/** A leader learns only how long the writes of the others take, and not what they wait for. */
function wordsOf({ id, cause }: SlowMember, status: ReplicaStatus): Words {
  const isPool = cause === "disk" && id === status.id && status.strain.poolWaitMs !== undefined;
  if (isPool) {
    return ["log", "a write waits for the thread pool and takes", "Raise UV_THREADPOOL_SIZE"];
  }
  return Object.hasOwn(words, cause) ? words[cause] : unknownCause;
}

function aboutMember(slow: SlowMember, status: ReplicaStatus): Description {
  const { id, cause, ms, othersMs } = slow;
  const [part, figure, check] = wordsOf(slow, status);
  const name = named([id], status.forming?.instances);
  const onPurpose =
    cause === "network" && status.forming === undefined
      ? " If it is far away on purpose, give the other voters a higher priority."
      : "";
  return {
    message:
      `${capitalized(name)} has a slow ${part}: ${figure} ${ms} ms, compared with ` +
      `${usual(othersMs)} at the other voters. ${consequenceOf(slow, status)}`,
    remedy: `${check}, or replace ${name}.${onPurpose}`,
    peers: [id],
  };
}

function aboutLink(
  { id, ms, othersMs }: SlowMember,
  peer: NodeId,
  { forming }: ReplicaStatus,
): Description {
  const peers = [id, peer].toSorted((a, b) => a - b);
  const ends = peers.map((end) => named([end], forming?.instances)).join(" and ");
  return {
    message:
      `The link between ${ends} is slow: a round trip takes ${ms} ms, compared with ` +
      `${usual(othersMs)} on the other links. While one of the two leads, calls at the other are slow.`,
    remedy: "Check that link for delay, lost packets and a lack of bandwidth.",
    peers,
  };
}

function consequenceOf(
  { id, cause }: SlowMember,
  { leader, confState, slowMembers = [] }: ReplicaStatus,
): string {
  if (id === leader) return "It is the leader, so it slows the writes of all members.";
  // A follower acknowledges entries before it applies them.
  if (cause === "state-machine") return "Calls there are slow, and it would be a slow leader.";
  const late = slowMembers.filter((one) => one.peer === undefined && one.cause !== "state-machine");
  const spare = spareVoters(confState, (voter) => !late.some((one) => one.id === voter));
  if (spare < 0) return "The faster voters are not a majority, so all writes are slow.";
  return spare === 0
    ? "The group has no fast voter to spare: if one fails, all writes will be slow."
    : "The group has one fast voter less to spare.";
}

function usual(ms: number): string {
  return ms < 1 ? "less than 1 ms" : `${ms} ms`;
}
