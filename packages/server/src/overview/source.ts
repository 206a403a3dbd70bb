import { type NodeId, punctuated, RaftError, shortened } from "@quorate/core";
import { type Clock, type MemberSilence, overdueMs } from "@quorate/runtime";
import { MemberHistory } from "./member-history.ts";
import { decodeReport, type MemberReport, type ReportQuestion } from "./report.ts";

/** Asks the companion of another member. */
export type Ask = (to: NodeId, question: ReportQuestion, timeoutMs: number) => Promise<Uint8Array>;

/** How long a question stays open, in milliseconds. No second one is sent meanwhile. */
const questionMs = 5000;
/** After how long without an answer a member is silent, in milliseconds: just before it is asked again. */
const answerTimeoutMs = 800;
/** For how long a report is of the present, in milliseconds. */
const presentMs = 3000;
/** How long something that a member sent before it fell silent may have been on its way, in milliseconds. */
const transitMs = 300;

/** One member, as the reporter knows it: what it has told, and whether it still answers. */
export class Source {
  readonly id: NodeId;
  readonly history: MemberHistory = new MemberHistory();
  /** The member's latest report. `heardAtMs` is when it arrived, by the wall clock. */
  report: MemberReport | undefined;
  heardAtMs: number | undefined;
  readonly #clock: Clock;
  #isAsked = false;
  /** By the monotonic clock: when the report arrived, and when the first question after it was sent. */
  #answeredMs = -Infinity;
  #unansweredMs: number | undefined;
  /** Why the last question brought no report. */
  #failure: RaftError | undefined;

  constructor(id: NodeId, clock: Clock) {
    this.id = id;
    this.#clock = clock;
  }

  /** The member's latest report, if it is recent and the member still answers. */
  get present(): MemberReport | undefined {
    const isRecent = this.#clock.now() - this.#answeredMs < presentMs;
    return isRecent && this.#failure === undefined && !this.#isOverdue ? this.report : undefined;
  }

  /** Whether its answer is worth a short wait. */
  get isAwaited(): boolean {
    return this.#isAsked && this.#failure === undefined && !this.#isOverdue;
  }

  get #isOverdue(): boolean {
    return this.#clock.now() - (this.#unansweredMs ?? Infinity) >= answerTimeoutMs;
  }

  /** Nobody has asked for a while, so what went wrong before says nothing any more. */
  resume(): void {
    if (this.#isAsked) return;
    this.#failure = undefined;
    this.#unansweredMs = undefined;
  }

  /** Takes a report that was asked for `agoMs` ago. */
  take(report: MemberReport, agoMs: number): void {
    this.report = report;
    this.heardAtMs = this.#clock.wall();
    this.history.add(report, this.heardAtMs - agoMs, this.heardAtMs);
    this.#answeredMs = this.#clock.now();
    this.#unansweredMs = undefined;
    this.#failure = undefined;
  }

  /** Asks for news, unless a question is open. Rejects only because of a bug. */
  async ask(ask: Ask): Promise<void> {
    if (this.#isAsked) return;
    this.#isAsked = true;
    const askedMs = this.#clock.now();
    this.#unansweredMs ??= askedMs;
    try {
      const report = decodeReport(await ask(this.id, this.history.question, questionMs));
      if (report.status.id !== this.id) {
        throw new RaftError("malformed", `the report is about node ${report.status.id}`);
      }
      this.take(report, this.#clock.now() - askedMs);
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      this.#failure = error;
      // It has answered, though not with a report.
      if (!isUnanswered(error)) this.#unansweredMs = undefined;
    } finally {
      this.#isAsked = false;
    }
  }

  /** Why there is no report of the present. `members` are all members, with the reporter. */
  silence(reporter: NodeId, members: readonly Source[]): MemberSilence {
    const { id } = this;
    const failure = this.#failure;
    if (!this.#isOverdue) {
      if (failure === undefined) return unseen(`Node ${id} has not answered yet.`);
      if (!isUnanswered(failure)) {
        return unseen(
          `Node ${id} answers, but not with a report that node ${reporter} can use; ` +
            `it may run another version: ${punctuated(shortened(failure.reason, 200))}`,
        );
      }
    }
    const what =
      failure?.code === "unavailable"
        ? `Node ${id} is not connected to node ${reporter}`
        : `Node ${id} does not answer node ${reporter}`;
    const witness = members.find((each) => this.#isHeardBy(each));
    if (witness !== undefined) return unseen(`${what}, but node ${witness.id} hears from it.`);
    return { kind: "down", reason: `${what}, and no node that answers hears from it.` };
  }

  #isHeardBy(witness: Source): boolean {
    const status = witness.present?.status;
    const contact = status?.peers.find(({ id }) => id === this.id);
    if (status === undefined || contact?.heardAgoMs === undefined) return false;
    if (overdueMs(status, this.id, contact.heardAgoMs) > 2 * status.electionTimeoutMs) return false;
    // A process that has just ended was heard a moment ago, but its connections are closed.
    if (!this.#isOverdue) return contact.connected;
    return witness.#answeredMs - contact.heardAgoMs > (this.#unansweredMs ?? 0) + transitMs;
  }
}

function isUnanswered({ code }: RaftError): boolean {
  return code === "unavailable" || code === "deadline_exceeded";
}

function unseen(reason: string): MemberSilence {
  return { kind: "unseen", reason };
}
