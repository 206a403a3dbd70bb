import { type NodeId, none, type Status } from "@quorate/core";
import type { WholeSight } from "@quorate/sim";
import type { NodeStep } from "../runs/node-step.ts";
import { type Packet, type RecordedStep, Recording } from "../runs/recording.ts";
import type { SceneNode } from "../scene/scene.ts";
import { TermHistory } from "./term-history.ts";

type State = NonNullable<RecordedStep["state"]>;

/** Records the events of a whole-level run, and leaves out those that show nothing. */
export class WholeRecorder {
  recording: Recording = new Recording([]);
  tickMs = 0;
  readonly #terms = new TermHistory();
  /** By the number of their frame. */
  readonly #packets = new Map<number, readonly Packet[]>();
  /** Whether messages have left since the last step. */
  #hasSent = false;

  /** Throws a `RangeError` if the recording is full. */
  see(sight: WholeSight, timeMs: number): void {
    if (sight.kind === "begin") this.recording = new Recording(sight.ids);
    const { recording } = this;
    recording.now = timeMs;
    switch (sight.kind) {
      case "begin":
        this.tickMs = sight.tickMs;
        return;
      case "start":
        return this.#start(sight.status, sight.isApart);
      case "end":
        return this.#end(sight.node, sight.isClosed);
      case "send": {
        // Each counts as lost until it arrives.
        const dueAt = timeMs + sight.travelMs;
        const packets = sight.messages.map((message) => recording.send(message, dueAt, true));
        this.#packets.set(sight.frame, packets);
        for (const message of sight.messages) this.#terms.sent(message);
        this.#hasSent = true;
        return;
      }
      case "deliver":
        return this.#deliver(this.#packets.get(sight.frame) ?? [], sight.status);
      case "work":
        return this.#work(sight.status);
      case "cuts": {
        recording.cuts = sight.links;
        const links = sight.links.map(({ from, to }) => `n${from}>n${to}`).join(", ");
        return this.note(none, links === "" ? "no link is cut any more" : `cut now: ${links}`);
      }
      case "note":
        return this.note(sight.node, sight.text);
    }
  }

  /** Adds a step that is only a line. */
  note(node: NodeId, text: string): void {
    this.recording.add({ node, cause: "other", text });
  }

  /** The run is over: what is not due yet is on its way, and not lost. */
  finish(): void {
    for (const packets of this.#packets.values()) {
      for (const packet of packets) if (packet.dueAt > this.recording.now) packet.isLost = false;
    }
  }

  #start(status: Status, isApart: boolean): void {
    const { id: node } = status;
    if (isApart) {
      const state: State = { presence: "unseen", status: undefined, terms: [] };
      this.recording.add({
        node,
        cause: "other",
        text: `n${node} begins a group of its own`,
        state,
      });
      return;
    }
    const state = this.#stateOf(status, undefined);
    this.recording.add({ node, cause: "start", text: `start n${node}`, state });
  }

  #end(node: NodeId, isClosed: boolean): void {
    const { status, terms = [] } = this.#node(node) ?? {};
    const state: State = { presence: "down", status, terms };
    if (isClosed) this.recording.add({ node, cause: "other", text: `n${node} has stopped`, state });
    else this.recording.add({ node, cause: "crash", text: `crash n${node}`, state });
  }

  /** Of the messages in one frame, only the joint effect is known, so no rule explains any of them. */
  #deliver(packets: readonly Packet[], status: Status): void {
    const before = this.#node(status.id);
    const after = before?.presence === "up" ? this.#stateOf(status, before) : undefined;
    const cause = packets.length === 1 ? "deliver" : "other";
    for (const packet of packets) {
      this.recording.arrive(packet);
      const state = packet === packets.at(-1) ? after : before;
      this.recording.add({ node: status.id, cause, received: packet.message, state });
    }
  }

  #work(status: Status): void {
    const { id: node } = status;
    const before = this.#node(node);
    if (before?.status === undefined) return;
    const work = workOf(before.status, status, this.#hasSent);
    this.#hasSent = false;
    if (work === undefined) return;
    const [cause, verb] = work;
    this.recording.add({
      node,
      cause,
      text: `n${node} ${verb}`,
      state: this.#stateOf(status, before),
    });
  }

  #node(node: NodeId): SceneNode | undefined {
    return this.recording.nodes.find(({ id }) => id === node);
  }

  #stateOf(whole: Status, before: SceneNode | undefined): State {
    const status = coreOf(whole);
    const old = before?.status;
    if (old !== undefined) this.#terms.stepped(old, status);
    const isSameLog = old?.firstIndex === status.firstIndex && isSameEnd(old, status);
    const terms = before !== undefined && isSameLog ? before.terms : this.#terms.termsOf(status);
    return { presence: "up", status, terms };
  }
}

function isSameEnd({ last }: Status, other: Status): boolean {
  return last.index === other.last.index && last.term === other.last.term;
}

/** The cause of a step and its words, from the chief thing that changed; undefined if nothing did. */
function workOf(
  old: Status,
  status: Status,
  hasSent: boolean,
): readonly [NodeStep["cause"], string] | undefined {
  const { role, term, last, persistedIndex, commitIndex, appliedIndex, snapshotIndex } = status;
  if (old.role !== role || old.term !== term) return ["other", `becomes ${role} in term ${term}`];
  if (old.snapshotIndex !== snapshotIndex || old.firstIndex !== status.firstIndex) {
    return ["other", `has a snapshot at ${snapshotIndex}, and a log from ${status.firstIndex}`];
  }
  if (!isSameEnd(old, status)) return ["other", `appends up to ${last.term}/${last.index}`];
  if (old.persistedIndex !== persistedIndex) return ["persist", `persists up to ${persistedIndex}`];
  if (old.commitIndex !== commitIndex) return ["other", `commits up to ${commitIndex}`];
  if (old.appliedIndex !== appliedIndex) return ["apply", `applies up to ${appliedIndex}`];
  if (hasSent) return ["ready", "sends"];
  if (old.leader !== status.leader) return ["other", "forgets its leader"];
  return old.electionElapsedTicks === status.electionElapsedTicks ? undefined : ["tick", "ticks"];
}

/** The core's part of a replica's status: the rest is several times as large. */
function coreOf(status: Status): Status {
  return {
    id: status.id,
    role: status.role,
    term: status.term,
    vote: status.vote,
    leader: status.leader,
    voters: status.voters,
    confState: status.confState,
    confIndex: status.confIndex,
    snapshotIndex: status.snapshotIndex,
    firstIndex: status.firstIndex,
    last: status.last,
    persistedIndex: status.persistedIndex,
    commitIndex: status.commitIndex,
    appliedIndex: status.appliedIndex,
    electionElapsedTicks: status.electionElapsedTicks,
    electionTimeoutTicks: status.electionTimeoutTicks,
    leasePromiseTicks: status.leasePromiseTicks,
    hasUnappliedChange: status.hasUnappliedChange,
    uncommittedBytes: status.uncommittedBytes,
    pendingReadCount: status.pendingReadCount,
    transferTarget: status.transferTarget,
    transferBegun: status.transferBegun,
    stepDownReason: status.stepDownReason,
    progress: status.progress,
  };
}
