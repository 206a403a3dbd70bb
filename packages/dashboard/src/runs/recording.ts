import { at, describeMessage, type Message, type NodeId, none } from "@quorate/core";
import type { Cut, SceneMessage, SceneNode } from "../scene/scene.ts";
import type { NodeStep } from "./node-step.ts";
import { ruleOf } from "./rule.ts";
import type { Mark, Moment } from "./run.ts";
import { votesAfter } from "./votes.ts";

/** The most steps that a recording holds: each takes about a kilobyte. */
export const recordingLengthMax = 200_000;

/** A step, as it is given to a recording. */
export interface RecordedStep extends Pick<NodeStep, "cause"> {
  /** The node that took it, or `none`. */
  readonly node: NodeId;
  readonly received?: Message | undefined;
  /** One line. That of a delivery is made from the message. */
  readonly text?: string | undefined;
  /** What the node is like afterwards, if that may have changed. */
  readonly state?: Omit<SceneNode, "id" | "votes"> | undefined;
  /** Whether a visitor made it happen. */
  readonly isEdit?: boolean | undefined;
}

/** One trip of a message. */
export interface Packet {
  readonly id: number;
  readonly message: Message;
  readonly sentAt: number;
  /** The first position that shows it. */
  readonly from: number;
  /** Whether its sender did not send it: the network repeats it, or carries it on more slowly. */
  readonly isCopy: boolean;
  dueAt: number;
  isLost: boolean;
  /** The first position that no longer shows it; undefined if no step has ended it. */
  to: number | undefined;
}

interface Frame {
  readonly recorded: RecordedStep;
  readonly time: number;
  readonly nodes: readonly SceneNode[];
  readonly cuts: readonly Cut[];
  readonly hasClient: boolean;
}

/**
 * Records a run, and shows it at any position. For each step, set `now`, tell it of the messages that left
 * or arrived, and then `add` the step.
 */
export class Recording {
  /** The time of the step that is being recorded. It never goes back. */
  now = 0;
  cuts: readonly Cut[] = [];
  hasClient = false;
  readonly #frames: Frame[];
  #packets: Packet[] = [];
  #marks: Mark[] = [];

  /** At position 0, all nodes are down. */
  constructor(ids: readonly NodeId[]) {
    const nodes = ids.map((id): SceneNode => {
      return { id, presence: "down", status: undefined, terms: [], votes: [] };
    });
    const recorded: RecordedStep = { node: none, cause: "other", text: "the beginning" };
    this.#frames = [{ recorded, time: 0, nodes, cuts: [], hasClient: false }];
  }

  /** The last position. */
  get length(): number {
    return this.#frames.length - 1;
  }

  get marks(): readonly Mark[] {
    return this.#marks;
  }

  /** The nodes at the last position. */
  get nodes(): readonly SceneNode[] {
    return this.#frame(this.length).nodes;
  }

  /** A message leaves. One that `isLost` is shown until `dueAt`, unless it arrives after all. */
  send(message: Message, dueAt: number, isLost: boolean): Packet {
    return this.#launch({ message, sentAt: this.now, dueAt, isLost, isCopy: false });
  }

  /** The network sends a message on another trip, which is shown as if it had begun at `sentAt`. */
  copy({ message }: Packet, sentAt: number, dueAt: number): Packet {
    return this.#launch({ message, sentAt, dueAt, isLost: false, isCopy: true });
  }

  /** A message arrives, possibly not for the first time. */
  arrive(packet: Packet): void {
    const { message, sentAt, from } = packet;
    const trip =
      packet.to === undefined
        ? packet
        : this.#launch({ message, sentAt, dueAt: this.now, isLost: false, isCopy: true }, from);
    trip.dueAt = this.now;
    trip.isLost = false;
    this.end(trip);
  }

  /** A message is no longer on its way. */
  end(packet: Packet): void {
    packet.to = this.#frames.length;
  }

  /** Completes a step. Throws a `RangeError` if there are too many. */
  add(recorded: RecordedStep): void {
    if (this.length >= recordingLengthMax) {
      throw new RangeError(`the run has more than ${recordingLengthMax} steps: shrink it first`);
    }
    const { node, state, received, cause, text = "" } = recorded;
    const before = this.nodes.find(({ id }) => id === node);
    let { nodes } = this;
    if (before !== undefined && state !== undefined) {
      const { presence, status, terms } = state;
      const votes = presence === "up" && status ? votesAfter(before, status, received) : [];
      nodes = nodes.with(nodes.indexOf(before), { id: node, presence, status, terms, votes });
    }
    this.#frames.push({
      recorded,
      time: this.now,
      nodes,
      cuts: this.cuts,
      hasClient: this.hasClient,
    });
    const { role, term = 0 } = (state?.presence === "up" ? state.status : undefined) ?? {};
    if (recorded.isEdit === true) this.mark("edit", text);
    else if (cause === "crash") this.mark("crash", `node ${node} crashes`);
    if (role === "leader" && (before?.status?.role !== role || before.status.term !== term)) {
      this.mark("elected", `node ${node} is elected in term ${term}`);
    }
  }

  /** Marks the last position. */
  mark(kind: Mark["kind"], text: string): void {
    this.#marks.push({ position: this.length, kind, text });
  }

  /** Forgets all after `position`. Returns the messages that are on their way there, and would arrive. */
  rewind(position: number): Packet[] {
    const underWay = this.packetsAt(position);
    const { time, cuts, hasClient } = this.#frame(position);
    this.now = time;
    this.cuts = cuts;
    this.hasClient = hasClient;
    this.#frames.length = position + 1;
    this.#packets = this.#packets.filter(({ from }) => from <= position);
    this.#marks = this.#marks.filter((mark) => mark.position <= position);
    for (const packet of underWay) packet.to = undefined;
    return underWay.filter(({ isLost }) => !isLost);
  }

  /** The messages that are on their way at `position`. */
  packetsAt(position: number): Packet[] {
    const { time } = this.#frame(position);
    return this.#packets.filter(({ from, to, isLost, dueAt }) => {
      if (from > position || (to !== undefined && to <= position)) return false;
      return !isLost || time < dueAt;
    });
  }

  /** See `Run`. */
  momentAt(wanted: number): Moment {
    const position = this.#within(wanted);
    const { recorded, time, nodes, cuts, hasClient } = this.#frame(position);
    const sent = this.#packets
      .filter(({ from, isCopy }) => from === position && !isCopy)
      .map(({ message }) => message);
    const { node, cause, received, text } = recorded;
    const [before, after] = this.#nodeAround(position);
    const reason = cause === "deliver" ? received : undefined;
    return {
      position,
      time,
      nextTime: this.#frames[position + 1]?.time,
      scene: { nodes, cuts, messages: this.packetsAt(position).map(sceneMessageOf) },
      node,
      lines: [
        text ?? (received === undefined ? cause : `deliver ${describeMessage(received)}`),
        ...sent.map((message) => `send ${describeMessage(message)}`),
      ],
      rule: before && after && ruleOf({ cause, received: reason, before, after, sent }),
      hasClient,
    };
  }

  /** See `Run`. */
  positionAt(time: number): number {
    let [low, high] = [0, this.length];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (this.#frame(middle).time <= time) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** See `Run`. */
  beside(position: number, direction: 1 | -1): number {
    const sending = new Set(this.#packets.map(({ from }) => from));
    let next = position + direction;
    while (next > 0 && next < this.length && !sending.has(next) && this.#isIdleTick(next)) {
      next += direction;
    }
    return this.#within(next);
  }

  #isIdleTick(position: number): boolean {
    const [before, after] = this.#nodeAround(position).map((node) => node?.status);
    const isSame = before?.role === after?.role && before?.term === after?.term;
    return this.#frame(position).recorded.cause === "tick" && isSame;
  }

  /** The node that took the step to `position`, before and after it. */
  #nodeAround(position: number): readonly (SceneNode | undefined)[] {
    const { node } = this.#frame(position).recorded;
    return [position - 1, position].map((each) =>
      this.#frames[each]?.nodes.find(({ id }) => id === node),
    );
  }

  #launch(trip: Omit<Packet, "id" | "from" | "to">, from = this.#frames.length): Packet {
    const id = (this.#packets.at(-1)?.id ?? 0) + 1;
    const packet = { ...trip, id, from, to: undefined };
    this.#packets.push(packet);
    return packet;
  }

  #frame(position: number): Frame {
    return at(this.#frames, position);
  }

  #within(position: number): number {
    return Math.max(0, Math.min(this.length, position));
  }
}

/** A packet as a scene shows it. */
export function sceneMessageOf(packet: Omit<Packet, "from" | "to" | "isCopy">): SceneMessage {
  const { id, message, sentAt, dueAt, isLost } = packet;
  const { from, to, kind, term } = message;
  const text = describeMessage(message);
  return { id, from, to, kind, term, answer: answerOf(message), text, sentAt, dueAt, isLost };
}

function answerOf(message: Message): SceneMessage["answer"] {
  if ("granted" in message) return message.granted ? "yes" : "no";
  if (message.kind === "append-entries-rejection") return "no";
  return message.kind.endsWith("-response") ? "yes" : undefined;
}
