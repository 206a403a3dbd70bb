import { type NodeId, none, type Term } from "@quorate/core";
import type { ReplicaStatus } from "@quorate/runtime";
import { checkStatuses } from "../../../src/whole/checks/explanations.ts";
import type { WholeStall } from "../../../src/whole/checks/liveness.ts";
import { usPerMs } from "../../../src/whole/ports/timeline.ts";
import { describeEndings } from "../../../src/whole/world/describe.ts";
import type { Driver } from "../../../src/whole/state-machines/driver.ts";
import { isOfLink, type SlowEpisode, type SlowFault } from "./plan.ts";
import type { SlowTestbed, TimedCall } from "./testbed.ts";
import type { Traffic } from "./traffic.ts";

type SlowMember = NonNullable<ReplicaStatus["slowMembers"]>[number];

/** How long a group may take to work around a slow member and name it, and to clear its name. */
export const graceMs = 30_000;

/** The cause with which the victim of each fault is to be named. */
const causes: Partial<Record<SlowFault, SlowMember["cause"]>> = {
  "slow-syncs": "disk",
  "hung-disk": "disk",
  "slow-apply": "state-machine",
  "hung-apply": "state-machine",
  replay: "state-machine",
  "late-loop": "processor",
  "hung-process": "processor",
  distance: "network",
  "packet-loss": "network",
  "slow-link": "network",
  "overloaded-links": "network",
};

/** A change of the leader. It began when the former leader chose its successor, if that was seen. */
interface Move {
  readonly to: NodeId;
  /** Why the former leader has handed over, or `election` if it has not. */
  readonly reason: string;
  readonly beganMs: number;
  readonly endedMs: number;
}

/** Follows who leads and who is named during one episode, and judges that and the calls. */
export class SlownessChecker {
  /** The computers that may be named as slow. */
  readonly suspects: Set<NodeId> = new Set();
  readonly #driver: Driver<Traffic, SlowTestbed>;
  readonly #episode: SlowEpisode;
  /** Calls from before the fault. */
  readonly #usual: readonly TimedCall[];
  readonly #beganMs: number;
  readonly #moves: Move[] = [];
  #term: Term;
  #transferMs: number | undefined;
  /** When the leader last named nobody, and when any member last named somebody. */
  #unnamedMs = 0;
  #namedMs = -Infinity;

  constructor(
    driver: Driver<Traffic, SlowTestbed>,
    episode: SlowEpisode,
    usual: readonly TimedCall[],
  ) {
    this.#driver = driver;
    this.#episode = episode;
    this.#usual = usual;
    this.#beganMs = driver.nowMs;
    this.#term = driver.term;
  }

  /** Looks at the group. Call this after every step. */
  look(): void {
    const { statuses, nowMs, testbed } = this.#driver;
    for (const { id, role, term, transferTarget, lastHandover, slowMembers = [] } of statuses) {
      for (const slow of slowMembers) this.#checkName(id, slow);
      if (role !== "leader" || term < this.#term) continue;
      if (term > this.#term) {
        const beganMs = this.#transferMs ?? nowMs;
        const reason = lastHandover?.term === term - 1 ? lastHandover.reason : "election";
        this.#moves.push({ to: testbed.computerOf(id), reason, beganMs, endedMs: nowMs });
        this.#term = term;
      }
      this.#transferMs = transferTarget !== none ? (this.#transferMs ?? nowMs) : undefined;
      if (slowMembers.length === 0) this.#unnamedMs = nowMs;
    }
  }

  movesSince(fromMs: number): readonly Move[] {
    return this.#moves.filter(({ endedMs }) => endedMs > fromMs);
  }

  /** Demands that since `fromMs`, the leader has changed at most `countMax` times in any ten minutes. */
  checkRest(fromMs: number, countMax: number): void {
    const moves = this.movesSince(fromMs);
    for (const [place, { endedMs }] of moves.entries()) {
      if ((moves[place + countMax]?.endedMs ?? Infinity) - endedMs >= 600_000) continue;
      this.fail("leader-not-kept", `the leader changes more than ${countMax} times`);
    }
  }

  /** Demands that all `calls` have succeeded, each within `msMax`. */
  checkServed(calls: readonly TimedCall[], msMax: number = Infinity): void {
    const bad = calls.filter((call) => call.ending.code !== undefined || msOf(call) > msMax);
    const [first] = bad;
    if (first === undefined) return;
    const { call, node, at, ending } = first;
    const hasReplica = this.#driver.testbed.replicaOn(node) !== undefined;
    const where = `n${node}${hasReplica ? "" : " without a replica"}`;
    const which = `a ${call.kind} at ${where} ${this.#when(at / usPerMs)}`;
    const how = `${ending.code ?? "success"} in ${msOf(first)} ms`;
    const last = this.#when((bad.at(-1) ?? first).at / usPerMs);
    const what = `${bad.length} calls fail or are late (${describeEndings(bad)})`;
    this.fail("not-serving", `${what}, first ${which} with ${how}, last ${last}`);
  }

  /** Demands that at each computer, nine in ten `calls` are about as fast as calls were before the fault. */
  checkSpeed(calls: readonly TimedCall[]): void {
    for (const kind of ["write", "read"] as const) {
      const usualMs = highMsOf(this.#usual.filter(({ call }) => call.kind === kind));
      for (const node of new Set(calls.map((one) => one.node))) {
        const ms = highMsOf(calls.filter((one) => one.call.kind === kind && one.node === node));
        if (ms <= 1.5 * usualMs + 20) continue;
        this.fail("slowed-by-minority", `a ${kind} at n${node} takes ${ms} ms, not ${usualMs} ms`);
      }
    }
  }

  /** Demands that the leader has named the victim ever since `fromMs`, and that there is a finding. */
  checkNamed(fromMs: number): void {
    const { statuses, testbed } = this.#driver;
    checkStatuses(statuses, false, true);
    if (this.#unnamedMs > fromMs) {
      this.fail("not-reported", `the leader names nobody ${this.#when(this.#unnamedMs)}`);
    }
    const findings = testbed.world.born.flatMap((node) => testbed.findingsOn(node));
    if (findings.some(({ code }) => code === "member_slow")) return;
    this.fail("not-reported", "no computer has the finding member_slow");
  }

  /** Demands that no member has named anybody since `fromMs`. */
  checkCleared(fromMs: number): void {
    if (this.#namedMs <= fromMs) return;
    this.fail("wrongly-reported", `a recovered member is named ${this.#when(this.#namedMs)}`);
  }

  fail(stall: WholeStall, what: string): never {
    const moves = this.#moves.map(
      ({ to, reason, endedMs }) => `; n${to} leads (${reason}) ${this.#when(endedMs)}`,
    );
    const episode = `${JSON.stringify(this.#episode)} at [${[...this.suspects].join(" ")}]`;
    const from = `from ${Math.round(this.#beganMs)} ms on`;
    throw this.#driver.failure(stall, `${what}, with ${episode} ${from}${moves.join("")}`);
  }

  #checkName(reporter: NodeId, slow: SlowMember): void {
    const { testbed, nowMs } = this.#driver;
    const { fault } = this.#episode;
    this.#namedMs = nowMs;
    const isSuspect = (id: NodeId | undefined): boolean =>
      id !== undefined && this.suspects.has(testbed.computerOf(id));
    // Each link of a member with a slow network is slow too, and may be found first.
    const ends = [slow.id, slow.peer];
    const isRight = isOfLink(fault) ? ends.every(isSuspect) : ends.some(isSuspect);
    if (isRight && slow.cause === causes[fault] && slow.ms > slow.othersMs) return;
    const what = `node ${reporter} names ${JSON.stringify(slow)} ${this.#when(nowMs)}`;
    this.fail("wrongly-reported", `${what}, which is the ${isRight ? "right" : "wrong"} member`);
  }

  #when(ms: number): string {
    return `after ${Math.round(ms - this.#beganMs)} ms`;
  }
}

function msOf({ at, endAt = Infinity }: TimedCall): number {
  return Math.round((endAt - at) / usPerMs);
}

/** The time within which nine in ten `calls` have ended. A median would hide lost packets. */
function highMsOf(calls: readonly TimedCall[]): number {
  return calls.map(msOf).sort((a, b) => a - b)[Math.ceil(0.9 * calls.length) - 1] ?? 0;
}
