// The service `overload` gives three or five voters with the default options one bottleneck: a link of 2 to
// 20 Mbit/s, a disk of 2 or 4 MB/s, or a slow `apply`. Every third seed runs on hosts. The capacity is
// calculated from the plan, and these are the demands (L13):
//
// - Under light loads and short bursts, all calls succeed, also while a delay rises or a minority is slow.
// - At 1.3 to 5 times the capacity, the group serves three quarters of its capacity. Once it has measured the
//   load, at most one write has an unknown outcome for 50 successes.
// - From twice the capacity on, a replica names the right bottleneck.
// - Under every load, there is no election, all reads succeed, and the writes of one process keep their
//   order. No link and no log holds more work than fits into the timeout of a call.
// - Five seconds after the load, all calls succeed, and their median time is at most 1.5 times as long as
//   before, plus 50 ms.
//
// Three overloads in ten also have a kill, a restart, a power failure, lost frames or broken connections.
// Those runs demand only safety, and recovery once all members have caught up.
import type { NodeId, Term } from "@quorate/core";
import { Violation } from "../../../src/checking/checker.ts";
import { checkCallOrder } from "../../../src/whole/checkers/call-order.ts";
import { checkStatuses } from "../../../src/whole/checks/explanations.ts";
import type { WholeStall } from "../../../src/whole/checks/liveness.ts";
import { usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { AnyCall } from "../../../src/whole/state-machines/clients.ts";
import type { Driver } from "../../../src/whole/state-machines/driver.ts";
import { callTimeoutMs } from "../../../src/whole/state-machines/plan.ts";
import { describeCall, describeEndings } from "../../../src/whole/world/describe.ts";
import { bottleneckOf, capacityOf, baseLatencyMsOf, rateOf, servedRateOf } from "./capacity.ts";
import type { Load } from "./load.ts";
import type { LoadEpisode, OverloadPlan } from "./plan.ts";

/** How long an overload lasts. Its first `callTimeoutMs` do not count, since nothing expires in them. */
export const overloadMs = 15_000;

/** The share of the capacity that must succeed under overload. */
const usefulShareMin = 0.75;

/** About half of the longest time between two batches, in milliseconds. */
const shiftMsMax = 700;

/**
 * How many of the writes from some time on must succeed for each one whose outcome is unknown. The first
 * writes of an overload are admitted before the capacity can have been measured.
 */
const appliedPerUnknown = [
  { fromMs: 0, countMin: 10 },
  { fromMs: callTimeoutMs, countMin: 50 },
] as const;

/** Checks what a group achieves under the load of one episode, which begins when the checker is made. */
export class LoadChecker {
  readonly #driver: Driver<Load>;
  readonly #plan: OverloadPlan;
  readonly #episode: LoadEpisode;
  /** The computers at which calls must succeed. */
  readonly #sound: readonly NodeId[];
  readonly #beganMs: number;
  readonly #firstCall: number;
  readonly #firstTerm: Term;
  /** The computer that leads when the episode begins. */
  readonly #leader: NodeId | undefined;
  readonly #firstElectionCount: number;
  /** For each step, its time in the episode, and the bottlenecks that replicas have reported. */
  readonly #reported: { readonly ms: number; readonly names: readonly string[] }[] = [];
  /** The longest queue so far, by the time that the bottleneck needs for it. */
  #longest = { ms: 0, where: "nowhere" };

  constructor(
    driver: Driver<Load>,
    plan: OverloadPlan,
    episode: LoadEpisode,
    sound: readonly NodeId[],
  ) {
    this.#driver = driver;
    this.#plan = plan;
    this.#episode = episode;
    this.#sound = sound;
    this.#beganMs = driver.nowMs;
    this.#firstCall = driver.clients.calls.length;
    this.#firstTerm = driver.term;
    this.#leader = driver.leader && driver.testbed.computerOf(driver.leader.id);
    this.#firstElectionCount = this.#electionCount;
  }

  /** Measures the queues, and notes the reports. Call this after every step. */
  look(): void {
    const { testbed } = this.#driver;
    const note = (seconds: number, where: string): void => {
      if (1000 * seconds > this.#longest.ms) this.#longest = { ms: 1000 * seconds, where };
    };
    const names: string[] = [];
    this.#reported.push({ ms: this.#driver.nowMs - this.#beganMs, names });
    for (const from of this.#sound) {
      for (const to of this.#sound.filter((node) => node !== from)) {
        const bytes = testbed.world.network.queuedBytes({ from, to });
        note(bytes / rateOf(this.#plan.linkBytesPerSecond), `the link from n${from} to n${to}`);
      }
      const status = testbed.replicaOn(from)?.status();
      if (status === undefined) continue;
      if (status.overload !== undefined) names.push(status.overload.bottleneck);
      const count = status.last.index - status.appliedIndex;
      note(count / servedRateOf(this.#plan), `the log of n${from}`);
    }
  }

  /** Gives the verdict on the load, once its calls have ended. */
  check(): void {
    this.#driver.testbed.tell(`outcome: ${this.#figures}`);
    checkStatuses(this.#driver.statuses, false, this.#plan.onHosts);
    if (this.#episode.disturbance !== undefined) return;
    // Safety comes first, so that a known failure of liveness cannot hide its violation.
    checkCallOrder(this.#callsOf("write"));
    this.#checkLeadership();
    if (this.#episode.load === "overload") this.#checkUsefulWork();
    else this.#demandAll("write-not-applied", this.#callsOf("write"));
    this.#demandAll("read-not-answered", this.#callsOf("read"));
    if (this.#longest.ms > callTimeoutMs) {
      this.#fail("queue-not-bounded", "a queue has held more than can be served within a timeout");
    }
    this.#checkReports();
  }

  /** Demands that all `calls` have succeeded, and about as fast as the same calls did `before`. */
  checkSpeed(stall: WholeStall, before: readonly AnyCall[], calls: readonly AnyCall[]): void {
    this.#demandAll(stall, [...before, ...calls]);
    for (const kind of ["write", "read"] as const) {
      const [usualMs, ms] = [quantileMsOf(before, kind, 0.5), quantileMsOf(calls, kind, 0.5)];
      if (ms <= 1.5 * Math.max(usualMs, baseLatencyMsOf(this.#plan)) + 50) continue;
      const spread = `a quarter take at most ${quantileMsOf(calls, kind, 0.25)} ms`;
      const pause = `none ends for ${longestPauseMsOf(calls, kind)} ms`;
      this.#fail(
        stall,
        `a ${kind} takes ${ms} ms, and took ${usualMs} ms before; ${spread}, and ${pause}`,
      );
    }
  }

  /** Demands that the replicas keep nothing of writes that have ended, and report no overload. */
  checkDrained(): void {
    for (const { id, pending, proposalBytes, overload } of this.#driver.statuses) {
      if (overload !== undefined) this.#fail("slow-after-load", `node ${id} reports an overload`);
      if (pending.proposals + proposalBytes === 0) continue;
      const what = `${pending.proposals} proposals of ${proposalBytes} bytes`;
      this.#fail("queue-not-bounded", `node ${id} still has ${what}`);
    }
  }

  /** On hosts, this includes the elections of the groups without load. */
  get #electionCount(): number {
    return this.#driver.testbed.world.coverage.counts.get("leader-elected") ?? 0;
  }

  /** The share of the capacity that has succeeded from `fromMs` until the end of an overload. */
  #usefulShare(fromMs = callTimeoutMs): number {
    const count = this.#writesThat("applied").reduce(
      (sum, { endAt = 0 }) => sum + weightOf(endAt / usPerMs - this.#beganMs, fromMs),
      0,
    );
    return count / ((capacityOf(this.#plan) * (overloadMs - fromMs)) / 1000);
  }

  get #figures(): string {
    const kinds = ["applied", "failed", "unknown"] as const;
    const share = `${this.#usefulShare().toFixed(2)} of the capacity`;
    return [
      ...kinds.map((kind) => `${this.#writesThat(kind).length} ${kind}`),
      ...(this.#episode.load === "overload" ? [share] : []),
      `at most ${Math.round(this.#longest.ms)} ms of work in ${this.#longest.where}`,
    ].join(", ");
  }

  #callsOf(kind: "read" | "write"): readonly AnyCall[] {
    const calls = this.#driver.clients.calls.slice(this.#firstCall);
    return calls.filter(({ call, node }) => call.kind === kind && this.#sound.includes(node));
  }

  #writesThat(kind: AnyCall["ending"]["kind"]): readonly AnyCall[] {
    return this.#callsOf("write").filter(({ ending }) => ending.kind === kind);
  }

  /** After a disturbance, a host may wait for a long time before it gets its leadership back. */
  #checkLeadership(): void {
    const { term, leader, mayLeaderReturn } = this.#driver;
    const { reason = "none", term: handedTerm } = leader?.lastHandover ?? {};
    const hasReturned = mayLeaderReturn && reason === "placement" && handedTerm === this.#firstTerm;
    const count = Math.max(term - this.#firstTerm, this.#electionCount - this.#firstElectionCount);
    if (count <= Number(hasReturned)) return;
    this.#fail("leader-not-kept", `there was an election (reason of the last handover: ${reason})`);
  }

  #checkUsefulWork(): void {
    if (this.#usefulShare() < usefulShareMin) {
      const share = this.#usefulShare((callTimeoutMs + overloadMs) / 2).toFixed(2);
      this.#fail(
        "capacity-not-used",
        `too little succeeds (a share of ${share} in the second half)`,
      );
    }
    for (const { fromMs, countMin } of appliedPerUnknown) {
      const countOf = (kind: "applied" | "unknown"): number =>
        this.#writesThat(kind).filter(({ at }) => at / usPerMs - this.#beganMs >= fromMs).length;
      const [applied, unknown] = [countOf("applied"), countOf("unknown")];
      if (unknown * countMin <= applied) continue;
      const what = `${unknown} outcomes are unknown for ${applied} successes after ${fromMs} ms`;
      this.#fail("outcomes-not-known", what);
    }
  }

  #checkReports(): void {
    const { load, factor, at } = this.#episode;
    const reported = this.#reported;
    if (load === "light-load" && reported.some(({ names }) => names.length > 0)) {
      throw new Violation("contract", `a light load is reported as an overload: ${this.#figures}`);
    }
    // A host without a copy applies backpressure itself, before any replica sees its commands.
    if (load !== "overload" || factor < 2 || at === "outsider") return;
    const wanted = bottleneckOf(this.#plan);
    const late = reported.filter(({ ms }) => isJudged(ms));
    const { length } = late.filter(({ names }) => names.includes(wanted));
    if (length > late.length / 2) return;
    const seen = [...new Set(late.flatMap(({ names }) => names))].join(" ");
    const what = `the ${wanted} is reported in ${length} of ${late.length} steps, of [${seen}]`;
    this.#fail("not-reported", what);
  }

  #demandAll(stall: WholeStall, calls: readonly AnyCall[]): void {
    const failed = calls.filter(({ ending }) => "code" in ending);
    const [first] = failed;
    if (first === undefined) return;
    const which = `the first made at ${first.at / usPerMs} ms: ${describeCall(first)}`;
    const { length } = failed.filter(({ node }) => node === this.#leader);
    const spanMs = Math.round(((failed.at(-1) ?? first).at - first.at) / usPerMs);
    const how = `(${describeEndings(failed)}) within ${spanMs} ms, ${length} of them at the leader`;
    this.#fail(stall, `${failed.length} of ${calls.length} calls have failed ${how}, ${which}`);
  }

  #fail(stall: WholeStall, what: string): never {
    const episode = `${JSON.stringify(this.#episode)} from ${Math.round(this.#beganMs)} ms on`;
    throw this.#driver.failure(stall, `${what}, with ${episode}: ${this.#figures}`);
  }
}

/**
 * How much a success at `ms` counts. One batch can be a tenth of all successes, so the count is averaged over
 * all shifts of the judged time by up to `shiftMsMax`, and does not depend on where a batch happens to end.
 */
function weightOf(ms: number, fromMs: number): number {
  const insideMs = Math.min(ms - fromMs, overloadMs - ms);
  return Math.max(0, Math.min(1, (insideMs + shiftMsMax) / (2 * shiftMsMax)));
}

/** Whether the moment `ms` after the beginning of an overload counts. */
function isJudged(ms: number): boolean {
  return ms >= callTimeoutMs && ms < overloadMs;
}

function quantileMsOf(calls: readonly AnyCall[], kind: "read" | "write", share: number): number {
  const times = calls.flatMap(({ call, at, endAt = at }) => (call.kind === kind ? endAt - at : []));
  return Math.round((times.sort((a, b) => a - b)[Math.floor(share * times.length)] ?? 0) / usPerMs);
}

/** The longest time between the ends of two calls. */
function longestPauseMsOf(calls: readonly AnyCall[], kind: "read" | "write"): number {
  const ends = calls.flatMap(({ call, at, endAt = at }) => (call.kind === kind ? endAt : []));
  const pauses = ends.sort((a, b) => a - b).map((end, place) => end - (ends[place - 1] ?? end));
  return Math.round(Math.max(0, ...pauses) / usPerMs);
}
