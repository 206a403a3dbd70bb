import {
  at,
  describeReady,
  describeStatus,
  type EntryId,
  isError,
  type LogIndex,
  type Message,
  type NodeId,
  RaftError,
  RaftNode,
  type Ready,
  type RoleKind,
  sameBytes,
  type Status,
  type Term,
} from "@quorate/core";
import { ReplayCheckpoints } from "./checkpoints.ts";
import { decodeFlight, failureText, type FlightFile } from "./file.ts";
import { encodeImage, fromOf, readImage } from "./image-code.ts";
import { describeInput, type FlightInput } from "./input.ts";
import { playInput } from "./play-input.ts";
import { malformed, readerOf } from "./reader.ts";
import { FlightSteps, type FlightTask } from "./steps.ts";

/** The outcome of one step of a replay. */
export interface FlightStep {
  /** The number of the step, from 1. */
  readonly number: number;
  /** The input of the core, as one line. */
  readonly input: string;
  /** The outcome, as one line: why the input was refused, or what a Ready asks for. May be empty. */
  readonly result: string;
  /** The state after the step. */
  readonly status: Status;
}

/** A brief description of the latest step of a replay, which is cheap to obtain. */
export interface FlightGlance {
  /**
   * The kind of the step's input, which is `step` for a message. Undefined if there is no input, as
   * at the beginning.
   */
  readonly kind: FlightInput["kind"] | undefined;
  /** The message that the core got. */
  readonly received: Message | undefined;
  /** The messages of the Ready that the core handed out, including those that wait for the disk. */
  readonly sent: readonly Message[];
  /** The node's role after the step. `term` and `leader` are from the same moment. */
  readonly role: RoleKind;
  readonly term: Term;
  readonly leader: NodeId;
}

/** The outcome of a replay. */
export type FlightVerdict =
  /** The replay has not reached its end yet. */
  | { readonly kind: "under way" }
  /** The replay ended in exactly the recorded state. */
  | { readonly kind: "same" }
  /** The replay deviated from the recording, for the first time at `step`. */
  | { readonly kind: "differs"; readonly step: number; readonly detail: string }
  /** The core failed at `step`, or refused an input that it must accept: that was the end of the replica. */
  | { readonly kind: "failed"; readonly step: number; readonly failure: string }
  /**
   * The recorded replica failed, but this core does not: the cause lies elsewhere, or has been fixed here.
   */
  | { readonly kind: "failed-elsewhere" };

/** Everything that changes from step to step. */
interface Moment {
  readonly position: number;
  readonly node: RaftNode;
  readonly ready: Ready | undefined;
  readonly task: FlightTask | undefined;
  readonly verdict: FlightVerdict;
  readonly entryCount: number;
}

interface Outcome {
  readonly refusal?: RaftError | undefined;
  /** The Ready that it handed out, if any. */
  readonly ready?: Ready | undefined;
}

/** How many earlier moments are kept for going back, and how many entries their logs may have in total. */
const momentCountMax = 64;
const momentEntryCountMax = 2 ** 24;
/** A way forward of more steps than this begins at a kept moment, if there is a nearer one. */
const leapCountMin = 4096;
/** The longest log that is replayed, in entries, and after how many new entries that is checked. */
const logCountMax = 2 ** 23;
const lookEveryCount = 2 ** 20;
/** The initial size of the buffer for a state, in bytes. */
const imageBytes = 4096;

/**
 * Replays the recorded inputs of a replica's core: the same core gets the same inputs, step by step, forward
 * and back. Commands have their original lengths, but contain zeros.
 */
export class FlightReplay {
  readonly #file: FlightFile;
  readonly #steps: FlightSteps;
  readonly #moments = new ReplayCheckpoints<Moment>(momentEntryCountMax);
  #everyCount: number;
  #node: RaftNode;
  #position = 0;
  #ready: Ready | undefined;
  /** The task of the latest step of the replay. */
  #task: FlightTask | undefined;
  #verdict: FlightVerdict = { kind: "under way" };
  #lookedIndex = 0;

  /**
   * Reads the recording in `bytes`, and starts at its beginning. Throws `malformed`, `corrupt` if a checksum
   * does not match, or `unsupported_version`.
   */
  constructor(bytes: Uint8Array) {
    this.#file = decodeFlight(bytes);
    this.#steps = new FlightSteps(this.#file);
    const [first] = this.#file.parts;
    if (first === undefined) throw malformed("nothing was recorded, so there is nothing to replay");
    const { placeholders, older } = this.#steps;
    const image = readImage(readerOf(first.image, placeholders), older);
    this.#everyCount = Math.max(64, Math.ceil(this.#steps.count / momentCountMax));
    this.#node = RaftNode.fromImage(image);
    this.#keep();
    if (this.stepCount === 0) this.#conclude();
  }

  /** The number of steps. After a failure there are no more. */
  get stepCount(): number {
    return this.#steps.count;
  }

  /** The number of steps taken from the beginning. */
  get position(): number {
    return this.#position;
  }

  get verdict(): FlightVerdict {
    return this.#verdict;
  }

  /** How the recorded replica failed, if it did. */
  get recordedFailure(): string | undefined {
    return this.#file.failure;
  }

  /** The current status of the node. */
  status(): Status {
    return this.#node.status();
  }

  /** The latest step in brief. Unlike the result of `next`, this is cheap enough for millions of steps. */
  glance(): FlightGlance {
    const input = this.#task?.kind === "input" ? this.#task.input : undefined;
    const ready = input?.kind === "ready" ? this.#ready : undefined;
    const { role, term, leader } = this.#node;
    const received = input?.kind === "step" ? input.message : undefined;
    const sent = ready === undefined ? [] : [...ready.messages, ...ready.messagesAfterPersist];
    return { kind: input?.kind, received, sent, role, term, leader };
  }

  /** The first entry of each term in the node's log, oldest first. */
  termStarts(): EntryId[] {
    return termStartsOf(this.#node);
  }

  /** The verdict as one line. */
  describeVerdict(): string {
    const { verdict, recordedFailure, stepCount } = this;
    switch (verdict.kind) {
      case "under way":
        return "the replay has not come to its end";
      case "same":
        return `after ${stepCount} steps the state is the same as in the recording`;
      case "differs":
        return `the replay differs at step ${verdict.step}: ${verdict.detail}`;
      case "failed":
        return verdict.failure === recordedFailure
          ? `step ${verdict.step} fails as recorded: ${verdict.failure}`
          : `step ${verdict.step} fails, unlike the recording: ${verdict.failure}`;
      case "failed-elsewhere":
        return `the replica failed, but this core does not: ${recordedFailure ?? ""}`;
    }
  }

  /** The state as text: one line for the node, and one for each follower if it is the leader. */
  describe(): string {
    return describeStatus(this.status());
  }

  /**
   * Returns the node's fingerprint, as `RaftNode.fingerprint` does. It reflects only the lengths of
   * commands, since their contents were not recorded.
   */
  fingerprint(): string {
    return this.#node.fingerprint({ commandsByLength: true });
  }

  /** Takes the next step and returns its outcome; undefined at the end, or after a failure. */
  next(): FlightStep | undefined {
    const task = this.#steps.at(this.#position);
    if (task === undefined || this.#verdict.kind === "failed") return undefined;
    const input = task.kind === "look" ? "look at the recorded state" : describeInput(task.input);
    const result = this.#resultOf(this.#take(task));
    return { number: this.#position, input, result, status: this.status() };
  }

  /** Goes forward or back until `position` steps have been taken, but not beyond the end or a failure. */
  goTo(position: number): void {
    const isFar = position - this.#position > leapCountMin;
    if (position < this.#position || isFar) this.#restore(position);
    while (this.#position < position && this.#verdict.kind !== "failed") {
      const task = this.#steps.at(this.#position);
      if (task === undefined) return;
      this.#take(task);
    }
  }

  #take(task: FlightTask): Outcome {
    this.#position += 1;
    this.#task = task;
    const outcome = this.#attempt(task);
    if (this.#position === this.stepCount) this.#conclude(outcome.refusal);
    if (this.#position % this.#everyCount === 0) this.#keep();
    return outcome;
  }

  #attempt(task: FlightTask): Outcome {
    try {
      return this.#do(task);
    } catch (error) {
      this.#verdict = { kind: "failed", step: this.#position, failure: textOf(error) };
      return {};
    }
  }

  #do(task: FlightTask): Outcome {
    if (task.kind === "look") {
      if (!this.#isAs(task.image)) this.#differs("the state differs from the recorded one");
      return {};
    }
    const { ready, refusal, difference } = playInput(this.#node, this.#ready, task.input);
    this.#ready = ready;
    if (difference !== undefined) this.#differs(difference);
    this.#checkLength();
    return { refusal, ready: task.input.kind === "ready" ? ready : undefined };
  }

  /** Whether the node is in the state that `image` describes. */
  #isAs(image: Uint8Array): boolean {
    const own = encodeImage(this.#node.image(fromOf(image)), imageBytes);
    return sameBytes(own, image);
  }

  /** A log longer than that of any real replica would use up all memory. */
  #checkLength(): void {
    const { lastIndex } = this.#node;
    if (lastIndex < this.#lookedIndex + lookEveryCount) return;
    this.#lookedIndex = lastIndex;
    const count = lastIndex - this.status().firstIndex;
    if (count <= logCountMax) return;
    throw new RaftError("too_large", `a log of ${count} entries is too long to replay`);
  }

  #differs(detail: string): void {
    if (this.#verdict.kind === "differs") return;
    this.#verdict = { kind: "differs", step: this.#position, detail };
  }

  /** Determines the verdict at the end of the recording. */
  #conclude(refusal?: RaftError): void {
    if (this.#verdict.kind !== "under way") return;
    const recorded = this.recordedFailure;
    const failure = refusal && textOf(refusal);
    if (recorded === undefined) {
      this.#verdict = { kind: "same" };
    } else if (failure === recorded) {
      this.#verdict = { kind: "failed", step: this.#position, failure };
    } else {
      this.#verdict = { kind: "failed-elsewhere" };
    }
  }

  #resultOf({ refusal, ready }: Outcome): string {
    const verdict = this.#verdict;
    const isNews = "step" in verdict && verdict.step === this.#position;
    return [
      refusal === undefined ? "" : `refused: ${refusal.message}`,
      ready === undefined ? "" : `${ready.number}: ${describeReady(ready).replaceAll("\n", "; ")}`,
      isNews && verdict.kind === "differs" ? `differs: ${verdict.detail}` : "",
      isNews && verdict.kind === "failed" ? `failed: ${verdict.failure}` : "",
    ]
      .filter((text) => text !== "")
      .join("; ");
  }

  #keep(): void {
    const [position, ready, verdict] = [this.#position, this.#ready, this.#verdict];
    if (verdict.kind === "failed" || this.#moments.before(position)?.position === position) return;
    const entryCount = this.#node.lastIndex - this.status().firstIndex + 1;
    const node = this.#node.copy();
    this.#moments.keep({ position, node, ready, task: this.#task, verdict, entryCount });
    // Copies of a long log take long, so no more are made than can be kept.
    const keptCountMax = Math.max(2, momentEntryCountMax / entryCount - 1);
    while (this.stepCount / this.#everyCount > keptCountMax) this.#everyCount *= 2;
  }

  /** Goes to the latest kept moment at or before `position`, unless the present one is nearer. */
  #restore(position: number): void {
    const moment = this.#moments.before(Math.max(0, position));
    if (moment === undefined) return;
    if (moment.position <= this.#position && this.#position <= position) return;
    this.#position = moment.position;
    this.#node = moment.node.copy();
    this.#ready = moment.ready;
    this.#task = moment.task;
    this.#verdict = moment.verdict;
    this.#lookedIndex = 0;
  }
}

function textOf(error: unknown): string {
  return isError(error) ? failureText(error) : String(error);
}

/** The first entry of each term in the log of `node`, oldest first. Terms never decrease, so it bisects. */
function termStartsOf(node: RaftNode): EntryId[] {
  const termAt = (index: LogIndex): Term => at(node.entries(index, index), 0).term;
  const starts: EntryId[] = [];
  for (let index = node.firstIndex; index <= node.lastIndex;) {
    const term = termAt(index);
    starts.push({ term, index });
    let later = node.lastIndex + 1;
    for (index += 1; index < later;) {
      const middle = index + Math.floor((later - index) / 2);
      if (termAt(middle) === term) index = middle + 1;
      else later = middle;
    }
  }
  return starts;
}
