import { expected, isMember, type LogIndex, none, RaftError } from "@quorate/core";
import { type Clock, type InnerHost, isLarge, Scope } from "@quorate/runtime";
import {
  decodeReceipt,
  encodeMessage,
  type Receipt,
  type Report,
  type Roster,
} from "./messages.ts";
import { times } from "./rules/limits.ts";

/** What a reporter works with. */
export interface HealthReporterDeps extends Pick<InnerHost<never, unknown>, "node" | "ask"> {
  readonly clock: Clock;
  /** What the instance is like, and whether it is leaving. */
  about(): Pick<Report, "zone" | "host" | "lasts" | "isLeaving">;
  /** A leader has answered. */
  onReceipt(): void;
}

/** How often a member reports while it waits for something, and how long it waits for a receipt. */
const eagerMs = 25;
const receiptMs = 1000;
/** A member has caught up once it takes less than this to apply what the leader had committed. */
const roundMsMax = 1000;
/** A member of a large group makes one in so many reports, once two in a row have brought no news. */
const idleCount = 5;

/** Keeps the leader informed about this member, and learns from it what only the leader knows. */
export class HealthReporter {
  /** Once true, it stays so. */
  isCaughtUp = false;
  /** The same, until `askAgain`. */
  mayGo = false;
  /** When a leader last answered, or its heartbeats made a report needless. */
  answeredAt: number | undefined;
  /** Whether the roster has all members healthy, and none leaving. */
  isCalm = false;
  roster: Roster = { instances: [] };
  readonly #deps: HealthReporterDeps;
  readonly #scope: Scope;
  readonly #startedAt: number;
  #checksum = 0;
  /** How many reports have been due since the last news. */
  #sameCount = 0;
  #round: { readonly index: LogIndex; readonly beganAt: number } | undefined;

  constructor(deps: HealthReporterDeps) {
    this.#deps = deps;
    this.#scope = new Scope(deps.clock);
    this.#startedAt = deps.clock.now();
  }

  /** Resolves once it is stopped. */
  async run(): Promise<void> {
    const { node, clock } = this.#deps;
    // A sleep before the first report: the replica is still starting.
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
      const waits = !wasCaughtUp || (this.#deps.about().isLeaving && !this.mayGo);
      pauseMs = isAnswered
        ? waits
          ? eagerMs
          : times.report
        : Math.min(2 * pauseMs + eagerMs, 250);
    }
  }

  /** Reports at once: there is another leader, or something new to say. */
  hurry(): void {
    this.expectNews();
    this.#scope.wake();
  }

  /** Leaves out none of the next reports: the roster may be about to change. */
  expectNews(): void {
    this.#sameCount = 0;
  }

  /** Has the leader decide anew whether this leaver may end. */
  askAgain(): void {
    this.mayGo = false;
    this.hurry();
  }

  stop(): void {
    this.#scope.stop();
  }

  get #mayIdle(): boolean {
    const deps = this.#deps;
    return (
      this.isCalm && this.isCaughtUp && isLarge(deps.node.confState) && !deps.about().isLeaving
    );
  }

  async #report(): Promise<boolean> {
    const { node, clock } = this.#deps;
    const report: Report = {
      ...this.#deps.about(),
      id: node.id,
      ageMs: Math.floor(clock.now() - this.#startedAt),
      isCaughtUp: this.isCaughtUp,
      mayGo: this.mayGo,
      checksum: this.#checksum,
    };
    const answer = await this.#deps
      .ask(node.leader, encodeMessage(report), receiptMs)
      .then(decodeReceipt)
      .catch(expected);
    if (!(answer instanceof RaftError)) this.#onReceipt(answer);
    // A leader that was started as a fixed member moves no seats.
    else if (answer.code === "unknown_message") {
      this.#onReceipt({ commitIndex: node.commitIndex, mayGo: report.isLeaving, checksum: 0 });
    } else return false;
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
    this.#deps.onReceipt();
  }

  #onRoster(roster: Roster): void {
    this.roster = roster;
    this.isCalm = roster.instances.every(
      ({ health, isLeaving }) => health === "healthy" && !isLeaving,
    );
    this.expectNews();
  }
}
