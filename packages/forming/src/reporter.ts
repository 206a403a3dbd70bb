import { expected, isMember, type LogIndex, none, RaftError } from "@quorate/core";
import { type Clock, type InnerHost, isLarge, Scope } from "@quorate/runtime";
import type { Gate } from "./lease/gate.ts";
import {
  decodeReceipt,
  encodeMessage,
  type Receipt,
  type Report,
  type Roster,
} from "./messages.ts";
import { times } from "./rules/limits.ts";

/** What a reporter needs from its replica and instance. */
export interface HealthReporterDeps extends Pick<InnerHost<never, unknown>, "node" | "ask"> {
  readonly clock: Clock;
  readonly gate: Gate;
  /** Returns the part of a report that concerns the instance rather than its replica. */
  about(): Omit<Report, "id" | "ageMs" | "isCaughtUp" | "mayGo" | "checksum">;
  /** Called whenever a leader has answered a report, which was sent at `askedAt` by the gate's clock. */
  onReceipt(receipt: Receipt, askedAt: number): void;
}

/** How often a member reports while it catches up or leaves, and how long it waits for a receipt. */
const eagerMs = 25;
const receiptMs = 1000;
/** The longest pause between two reports of a member that waits for a receipt, or for leave to be ready. */
const retryMsMax = 250;
/** A member has caught up once it applies what the leader had committed within this many milliseconds. */
const roundMsMax = 1000;
/** In a large group, only one in this many reports is sent once two in a row have brought no news. */
const idleCount = 5;

/**
 * Sends this member's reports to the leader, and keeps what the receipts say. Its state sets the pace:
 *
 * - **catching up:** it reports every `eagerMs`, until a receipt shows that the member has caught up.
 * - **starting:** a first member of its instance reports ever less often, until a receipt lets it be ready.
 * - **steady:** it reports every `times.report`. In a large, calm group, two reports without news make it
 *   idle.
 * - **idle:** it skips most reports. `expectNews` makes it steady again.
 * - **leaving:** from any state, it reports every `eagerMs` until a receipt has `mayGo`, and is then
 *   steady.
 */
export class HealthReporter {
  /** Whether the member has caught up with a leader. Once true, it stays true. */
  isCaughtUp = false;
  /** Whether the member has caught up, and a leader has seen no reason to hold up a rollout. */
  mayBeReady = false;
  /** Whether a leader has allowed this leaving member to end. It stays true until `askAgain`. */
  mayGo = false;
  /** When a leader last answered a report, or a report was skipped because heartbeats were enough. */
  answeredAt: number | undefined;
  /** Whether all members in the roster are healthy, and none is leaving. */
  isCalm = false;
  roster: Roster = { instances: [] };
  readonly #deps: HealthReporterDeps;
  readonly #scope: Scope;
  readonly #startedAt: number;
  #checksum = 0;
  /** How many reports have been due since `expectNews` was last called. */
  #sameCount = 0;
  #round: { readonly index: LogIndex; readonly beganAt: number } | undefined;

  constructor(deps: HealthReporterDeps) {
    this.#deps = deps;
    this.#scope = new Scope(deps.clock);
    this.#startedAt = deps.clock.now();
  }

  /** Sends reports until `stop` is called, and then resolves. */
  async run(): Promise<void> {
    const deps = this.#deps;
    const { node, clock } = deps;
    // Even the first report comes after a sleep, because the replica is still starting.
    for (let pauseMs = 0; this.#scope.isRunning;) {
      await this.#scope.idle(pauseMs);
      if (node.leader === none || !this.#scope.isRunning) {
        pauseMs = times.report;
        continue;
      }
      if (++this.#sameCount > 2 && this.#sameCount % idleCount !== 0 && this.#mayIdle) {
        this.answeredAt = clock.now();
        pauseMs = times.report;
        continue;
      }
      const wasCaughtUp = this.isCaughtUp;
      const isAnswered = await this.#report();
      if (!isAnswered) this.expectNews();
      const { isLeaving, isStarting = false } = this.#deps.about();
      // Calls wait for the first permit of a new leader.
      const isUrgent = wasCaughtUp && !deps.gate.isOpen;
      if (isUrgent) pauseMs = pauseMs > retryMsMax ? 2 : Math.min(1.5 * pauseMs + 2, retryMsMax);
      else if (!isAnswered) pauseMs = Math.min(2 * pauseMs + eagerMs, retryMsMax);
      else if (!wasCaughtUp) pauseMs = this.isCaughtUp ? 0 : eagerMs;
      else if (isLeaving && !this.mayGo) pauseMs = eagerMs;
      else if (isStarting && !this.mayBeReady) pauseMs = Math.min(2 * pauseMs + 5, retryMsMax);
      else pauseMs = this.#isPermitLong ? times.report : retryMsMax;
    }
  }

  /** Reports at once. Call this when the leader or the content of the report has changed. */
  hurry(): void {
    this.expectNews();
    this.#scope.wake();
  }

  /** Stops skipping reports for a while, because the roster may be about to change. */
  expectNews(): void {
    this.#sameCount = 0;
  }

  /** Asks the leader to decide anew whether this leaving member may end. */
  askAgain(): void {
    this.mayGo = false;
    this.hurry();
  }

  stop(): void {
    this.#scope.stop();
  }

  get #mayIdle(): boolean {
    const deps = this.#deps;
    if (!this.isCalm || !this.isCaughtUp || !isLarge(deps.node.confState)) return false;
    const { isLeaving, isStarting = false } = deps.about();
    return !isLeaving && !isStarting && deps.gate.staysOpenFor(times.confirmation);
  }

  /** Whether the member's permit lasts until the receipt for its next regular report. */
  get #isPermitLong(): boolean {
    return this.#deps.gate.staysOpenFor(times.report + receiptMs);
  }

  async #report(): Promise<boolean> {
    const { node, clock } = this.#deps;
    const report: Report = {
      id: node.id,
      ageMs: Math.floor(clock.now() - this.#startedAt),
      isCaughtUp: this.isCaughtUp,
      mayGo: this.mayGo,
      isReplaced: this.#deps.gate.isReplaced,
      checksum: this.#checksum,
      ...this.#deps.about(),
    };
    const askedAt = this.#deps.gate.clock.now();
    const answer = await this.#deps
      .ask(node.leader, encodeMessage(report), receiptMs)
      .then(decodeReceipt)
      .catch(expected);
    const isError = answer instanceof RaftError;
    // A leader that was started as a fixed member has no autopilot, so there is nothing to wait for.
    if (isError && answer.code !== "unknown_message") return false;
    const receipt: Receipt = isError
      ? { commitIndex: node.commitIndex, mayGo: report.isLeaving, checksum: 0 }
      : answer;
    this.mayBeReady ||= report.isCaughtUp && receipt.mustWait !== true;
    this.#onReceipt(receipt);
    this.#deps.onReceipt(receipt, askedAt);
    return true;
  }

  #onReceipt({ commitIndex, mayGo, checksum, roster }: Receipt): void {
    const { node, clock } = this.#deps;
    const now = (this.answeredAt = clock.now());
    this.mayGo ||= mayGo;
    if (roster !== undefined) this.#onRoster(roster);
    this.#checksum = checksum;
    const round = (this.#round ??= { index: commitIndex, beganAt: now });
    if (node.appliedIndex >= round.index) {
      const isQuick = now - round.beganAt < roundMsMax || node.appliedIndex >= commitIndex;
      this.isCaughtUp ||= isQuick && isMember(node.confState, node.id);
      this.#round = undefined;
    }
  }

  #onRoster(roster: Roster): void {
    this.roster = roster;
    this.isCalm = roster.instances.every(
      ({ health, isLeaving }) => health === "healthy" && !isLeaving,
    );
    this.expectNews();
  }
}
