import { type NodeId, none } from "@quorate/core";
import type { FlightGlance, FlightReplay } from "@quorate/runtime";
import type { Ending, Mark } from "../runs/run.ts";
import { votesAfter } from "../runs/votes.ts";
import type { SceneNode } from "../scene/scene.ts";

/** What one pass through a flight record finds. */
export interface FlightSummary {
  /** The last position: that of the last step, or of the one that fails. */
  readonly length: number;
  readonly marks: readonly Mark[];
  readonly ending: Ending;
  /** By position: 1 if its step is a tick that changes neither role nor term. */
  readonly idle: Uint8Array;
  /** The node's votes at position 0, and wherever they change; ascending. */
  readonly tallies: readonly Tally[];
  /** The nodes that it exchanges messages with. */
  readonly peers: ReadonlySet<NodeId>;
}

interface Tally {
  readonly position: number;
  readonly votes: readonly NodeId[];
}

/** How many elections are marked, the latest ones, and how many peers are noted. */
const electionCountMax = 1000;
const peerCountMax = 16;

/** Takes `replay` from its beginning to its end. */
export function summarize(replay: FlightReplay): FlightSummary {
  const idle = new Uint8Array(replay.stepCount + 1);
  const peers = new Set<NodeId>();
  const elections: Mark[] = [];
  const failures: Mark[] = [];
  const votes = new VoteTracker(replay);
  const meet = (id: NodeId): unknown => peers.size < peerCountMax && peers.add(id);
  let before = replay.glance();
  let electedTerm = before.leader === none ? undefined : before.term;
  let { verdict } = replay;
  while (replay.position < replay.stepCount && verdict.kind !== "failed") {
    const position = replay.position + 1;
    replay.goTo(position);
    const after = replay.glance();
    const { kind, received, sent, role, term, leader } = after;
    const isSame = role === before.role && term === before.term;
    if (kind === "tick" && isSame) idle[position] = 1;
    if (received !== undefined) meet(received.from);
    for (const { to } of sent) meet(to);
    if (!isSame || role.endsWith("candidate")) votes.count(after);
    if (leader !== none && term !== electedTerm) {
      electedTerm = term;
      const verb = role === "leader" ? "is elected" : "turns out to lead";
      elections.push({ position, kind: "elected", text: `node ${leader} ${verb} in term ${term}` });
    }
    if (replay.verdict !== verdict && replay.verdict.kind !== "same") {
      failures.push({ position, kind: "failure", text: replay.describeVerdict() });
      idle[position] = 0;
    }
    verdict = replay.verdict;
    before = after;
  }
  const marks = [...elections.slice(-electionCountMax), ...failures];
  marks.sort((a, b) => a.position - b.position);
  const { tallies } = votes;
  return { length: replay.position, marks, ending: endingOf(replay), idle, tallies, peers };
}

/** Follows the votes of the recorded node. Those that it got before the record begins are not known. */
class VoteTracker {
  readonly tallies: Tally[];
  readonly #replay: FlightReplay;
  #node: SceneNode;

  constructor(replay: FlightReplay) {
    const status = replay.status();
    const votes = status.role.endsWith("candidate") ? [status.id] : [];
    this.#replay = replay;
    this.#node = { id: status.id, presence: "up", status, terms: [], votes };
    this.tallies = [{ position: 0, votes }];
  }

  /** Must be called after each step that may change them. */
  count({ received }: FlightGlance): void {
    const status = this.#replay.status();
    const votes = votesAfter(this.#node, status, received);
    if (votes.join() !== this.#node.votes.join()) {
      this.tallies.push({ position: this.#replay.position, votes });
    }
    this.#node = { ...this.#node, status, votes };
  }
}

/**
 * A step that fails as recorded is a bug in the core. If only the replica has failed, the fault is outside
 * the core, or this version has mended it. If the replay differs, another version has written the record, or
 * the hardware has made an error.
 */
function endingOf(replay: FlightReplay): Ending {
  const { verdict, position, recordedFailure = "" } = replay;
  const line = replay.describeVerdict();
  const text = `${line.charAt(0).toUpperCase()}${line.slice(1)}.`;
  switch (verdict.kind) {
    case "differs":
      return { text, failure: { position: verdict.step, name: "difference" } };
    case "failed":
      return { text, failure: { position, name: nameOf(verdict.failure) } };
    case "failed-elsewhere":
      return { text, failure: { position, name: nameOf(recordedFailure) } };
    default:
      return { text, failure: undefined };
  }
}

/** The name of an error that is described as in a record, with its code if it has one. */
function nameOf(failure: string): string {
  const [name = "", code = ""] = failure.split(": ");
  return name === "RaftError" ? `${name} ${code}` : name;
}
