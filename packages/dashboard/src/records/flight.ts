import { at, membersOf, type Message, type NodeId, none, type Status } from "@quorate/core";
import { type FlightGlance, FlightReplay, type FlightStep } from "@quorate/runtime";
import type { NodeStep } from "../runs/node-step.ts";
import { sceneMessageOf } from "../runs/recording.ts";
import { ruleOf } from "../runs/rule.ts";
import type { Moment, Outline, Run } from "../runs/run.ts";
import type { SceneMessage, SceneNode } from "../scene/scene.ts";
import { type FlightSummary, summarize } from "./flight-summary.ts";

/** A record has no clock, so its time is its position. This many steps pass in a second. */
const rate = 4;
/** A message is seen during this many steps before it is received, or after it is sent. */
const travelCount = 2;
/** How many frames are made ahead for somebody who steps back, since going back is what takes long. */
const backCount = 256;
/** How many frames are kept, and how many messages and lines of one step are shown. */
const frameCountMax = 4 * backCount;
const shownCountMax = 64;

const causes: ReadonlyMap<FlightGlance["kind"], NodeStep["cause"]> = new Map([
  ["tick", "tick"],
  ["step", "deliver"],
  ["propose", "propose"],
  ["propose-change", "change"],
  ["read-index", "read"],
  ["transfer-leadership", "transfer"],
  ["step-down", "step-down"],
  ["forget-leader", "forget-leader"],
  ["campaign", "campaign"],
  ["report-unreachable", "unreachable"],
  ["report-snapshot", "report"],
  ["compact", "compact"],
  ["ready", "ready"],
  ["persisted", "persist"],
  ["applied", "apply"],
] as const);

/** A step, and the recorded node after it. */
interface Frame extends Pick<FlightGlance, "kind" | "received" | "sent"> {
  readonly node: SceneNode & { readonly status: Status };
  readonly lines: readonly string[];
}

/**
 * A flight record as a run: position N is the state that `quorate replay --at N` prints. Throws like the
 * constructor of `FlightReplay`.
 */
export function flightRun(bytes: Uint8Array): Run {
  return new FlightRun(new FlightReplay(bytes));
}

/** Replays the steps that are asked for, and keeps the frames of only the latest. */
class FlightRun implements Run {
  readonly #replay: FlightReplay;
  readonly #summary: FlightSummary;
  readonly #id: NodeId;
  /** The frames of successive positions, from `#first` up to the current position of the replay. */
  #frames: Frame[] = [];
  #first = 0;

  constructor(replay: FlightReplay) {
    this.#replay = replay;
    this.#id = replay.status().id;
    this.#summary = summarize(replay);
  }

  outline(): Outline {
    const { length, marks, ending } = this.#summary;
    const title = `The flight record of node ${this.#id}`;
    return { title, length, rate, marks, chapters: [], ending, isEditable: false };
  }

  momentAt(wanted: number): Moment {
    const position = this.positionAt(wanted);
    const from = this.positionAt(position - travelCount + 1);
    const to = this.positionAt(position + travelCount);
    this.#cover(from, to);
    const { kind, received, sent, node: after, lines } = this.#frame(position);
    const messages: SceneMessage[] = [];
    for (let each = from; each <= to; each++) messages.push(...this.#messagesOf(each, position));
    const isStep = position > 0;
    const before = isStep ? this.#frame(position - 1).node : undefined;
    const cause = causes.get(kind) ?? "other";
    return {
      position,
      time: position,
      nextTime: position < this.#summary.length ? position + 1 : undefined,
      scene: { nodes: this.#nodesWith(after, messages), cuts: [], messages },
      node: isStep ? this.#id : none,
      lines,
      rule: before && ruleOf({ cause, received, before, after, sent }),
      hasClient: false,
    };
  }

  positionAt(time: number): number {
    return Math.max(0, Math.min(this.#summary.length, Math.floor(time)));
  }

  beside(position: number, direction: 1 | -1): number {
    let next = this.positionAt(position) + direction;
    while (this.#summary.idle[next] === 1) next += direction;
    return this.positionAt(next);
  }

  /** Makes sure that there are frames from one position to another. */
  #cover(from: number, to: number): void {
    const gap = this.#first - from;
    if (this.#frames.length === 0 || gap > 0 || from > this.#replay.position + backCount) {
      const isSteppingBack = gap > 0 && gap < backCount;
      this.#first = Math.max(0, isSteppingBack ? from - backCount : from);
      this.#replay.goTo(Math.max(0, this.#first - 1));
      this.#frames = [this.#frameOf(this.#first === 0 ? undefined : this.#replay.next())];
    }
    for (let next = this.#first + this.#frames.length; next <= to; next++) {
      this.#frames.push(this.#frameOf(this.#replay.next()));
    }
    const spareCount = Math.max(0, this.#frames.length - frameCountMax);
    this.#frames.splice(0, spareCount);
    this.#first += spareCount;
  }

  #frame(position: number): Frame {
    return at(this.#frames, position - this.#first);
  }

  /** The frame of the step that the replay has just taken, or of its beginning. */
  #frameOf(step: FlightStep | undefined): Frame {
    const replay = this.#replay;
    const status = step?.status ?? replay.status();
    const terms = replay.termStarts().map(({ term, index }, place, starts) => {
      return { term, first: index, last: (starts[place + 1]?.index ?? status.last.index + 1) - 1 };
    });
    const tally = this.#summary.tallies.findLast(({ position }) => position <= replay.position);
    const { kind, received, sent } = replay.glance();
    const node = {
      id: this.#id,
      presence: "up",
      status,
      terms,
      votes: tally?.votes ?? [],
    } as const;
    return { kind, received, sent, node, lines: linesOf(step) };
  }

  /** The messages of a step that are on their way at `position`. At the step itself, they are by the node. */
  #messagesOf(step: number, position: number): SceneMessage[] {
    const { received, sent } = this.#frame(step);
    const trip = (message: Message, place: number, sentAt: number): SceneMessage => {
      const [id, dueAt] = [step * shownCountMax + place, sentAt + travelCount + 0.5];
      return sceneMessageOf({ id, message, sentAt, dueAt, isLost: false });
    };
    if (received !== undefined) {
      return position <= step ? [trip(received, 0, step - travelCount)] : [];
    }
    if (position < step) return [];
    return sent.slice(0, shownCountMax).map((message, place) => trip(message, place, step - 0.5));
  }

  /** The recorded node among its peers. */
  #nodesWith(node: Frame["node"], messages: readonly SceneMessage[]): SceneNode[] {
    const { confState, leader } = node.status;
    const ends = messages.flatMap(({ from, to }) => [from, to]);
    const ids = new Set([
      node.id,
      leader,
      ...membersOf(confState),
      ...this.#summary.peers,
      ...ends,
    ]);
    ids.delete(none);
    return [...ids]
      .toSorted((a, b) => a - b)
      .map((id) => {
        if (id === node.id) return node;
        return { id, presence: "unseen", status: undefined, terms: [], votes: [] };
      });
  }
}

/** The input of a step, and then each part of its result. */
function linesOf(step: FlightStep | undefined): string[] {
  if (step === undefined) return ["the first recorded state"];
  const parts = step.result === "" ? [] : step.result.split("; ");
  const restCount = parts.length - shownCountMax;
  if (restCount > 1) parts.splice(shownCountMax - 1, restCount, `… ${restCount} more …`);
  return [step.input, ...parts];
}
