import { type NodeId, quorum, type Term } from "@quorate/core";
import type { FindingCode } from "@quorate/runtime";
import { missBound, putOff } from "../../engine/patience.ts";
import { Violation } from "../../checking/checker.ts";
import { checkStatuses } from "../checks/explanations.ts";
import type { WholeStall } from "../checks/liveness.ts";
import { usPerMs } from "../ports/timeline.ts";
import { describeCall, describeEndings } from "../world/describe.ts";
import type { AnyCall } from "./clients.ts";
import type { Driver } from "./driver.ts";
import type { ActiveFault } from "./injector.ts";
import { callTimeoutMs, type MachineEpisode, machineFaults } from "./plan.ts";

/** How long a group may take to notice a fault or a disturbance, and to work around it. */
export function graceMsOf({ fault }: MachineEpisode): number {
  // A leader is patient with these calls, since its successor would have to make them too.
  return fault === "pin-hangs" || fault === "digest-hangs" ? 75_000 : 15_000;
}

/** How long a replica may take to report its fault. */
const reportMs = 15_000;

/** The errors that a command earns by its content. */
const refusals: ReadonlySet<string> = new Set(["too_large", "unsupported_version"]);

/** Checks what a group achieves while one fault of its state machines lasts. */
export class ProgressChecker {
  readonly #driver: Driver;
  readonly #fault: ActiveFault;
  readonly #voters: readonly NodeId[];
  readonly #firstTerm: Term;
  /** The victims that have had the finding that their fault calls for. */
  readonly #reported = new Set<NodeId>();

  /** `voters` are the computers that vote when the fault begins. */
  constructor(driver: Driver, fault: ActiveFault, voters: readonly NodeId[]) {
    this.#driver = driver;
    this.#fault = fault;
    this.#voters = voters;
    this.#firstTerm = driver.term;
  }

  /** Looks at the group. Call this after every step. */
  look(): void {
    const { testbed } = this.#driver;
    const wanted = this.#findingCodes;
    this.#driver.noteHandover();
    if (this.#fault.episode.on === "joiner") this.#checkPromotion();
    if (wanted.length === 0) return;
    for (const node of this.#fault.struckAt.keys()) {
      if (this.#reported.has(node)) continue;
      if (testbed.findingsOn(node).some(({ code }) => wanted.includes(code))) {
        this.#reported.add(node);
      }
    }
  }

  /** Gives the verdict. `calls` are those that were made after the grace period. */
  check(calls: readonly AnyCall[]): void {
    this.#checkLeadership();
    this.#checkService(
      calls.filter(({ ending }) => !("code" in ending && refusals.has(ending.code))),
    );
    this.#checkReports();
    checkStatuses(this.#driver.statuses, false);
  }

  /** The findings of which a victim must have one. A victim that is only slow needs none. */
  get #findingCodes(): readonly FindingCode[] {
    const { fault, on } = this.#fault.episode;
    const { method, effect } = machineFaults[fault];
    if (effect === "hangs") return ["apply_stalled"];
    if (effect !== "throws") return [];
    if (method === "save") return ["snapshot_failing"];
    // A host gives up a new copy that has failed, and then says that the group cannot be moved.
    return on === "joiner" ? ["replica_failed", "copies_not_spread"] : ["replica_failed"];
  }

  /** Whether the victims can answer calls in time in spite of their fault. */
  get #victimsWork(): boolean {
    const { fault, ms = 0 } = this.#fault.episode;
    const { method, timesMs } = machineFaults[fault];
    return (
      method === "save" || (method === "apply" && timesMs !== undefined && ms < callTimeoutMs / 10)
    );
  }

  /** Whether a burst of writes takes a victim so long that backpressure must reach some callers. */
  get #isOverloaded(): boolean {
    const { fault, ms = 0, writers = 0 } = this.#fault.episode;
    return machineFaults[fault].isPerCommand === true && ms * writers > callTimeoutMs / 2;
  }

  #checkPromotion(): void {
    const { testbed, statuses } = this.#driver;
    const { struckAt, finished, episode } = this.#fault;
    if (machineFaults[episode.fault].method !== "restore") return;
    for (const voter of statuses.flatMap(({ confState }) => confState.voters)) {
      const node = testbed.computerOf(voter);
      if (!struckAt.has(node) || finished.has(node)) continue;
      throw new Violation(
        "contract",
        `node ${voter} became a voter before it had restored its state`,
      );
    }
  }

  #checkLeadership(): void {
    const { fault, on, disturbance } = this.#fault.episode;
    if (on !== "all" || disturbance !== undefined || fault === "apply-throws") return;
    // Batches end at different entries, so each other voter may have got a little further before it hung.
    const countMax = machineFaults[fault].effect === "hangs" ? this.#voters.length - 1 : 0;
    const count = this.#driver.term - this.#firstTerm;
    if (count <= countMax + Number(this.#driver.mayLeaderReturn)) return;
    this.#fail("leader-not-kept", `the term has grown by ${count}`);
  }

  #checkService(calls: readonly AnyCall[]): void {
    const { victims, episode } = this.#fault;
    const exempt = this.#victimsWork && episode.on !== "joiner" ? [] : victims;
    const working = this.#voters.filter((node) => !exempt.includes(node));
    if (working.length < quorum(this.#voters.length)) return;
    const due = calls.filter(({ node }) => !exempt.includes(node));
    if (this.#isOverloaded) this.#checkOverload(due);
    else {
      this.#demandNone(
        due.filter(({ ending }) => !("index" in ending)),
        due,
      );
    }
  }

  #checkOverload(due: readonly AnyCall[]): void {
    // A backlog that grows without a limit lets only the first writes succeed.
    const writes = due.filter(({ call }) => call.kind === "write");
    const later = writes.slice(Math.floor(writes.length / 2));
    if (later.every(({ ending }) => ending.kind !== "applied")) this.#demandNone(later, later);
    // A caller that backpressure refuses learns that its write was not applied. The leader only estimates how long
    // a write will take, so a few writes are admitted too late.
    const unknown = later.filter(({ ending }) => ending.kind === "unknown");
    if (unknown.length > later.length / 10) this.#demandNone(unknown, later);
  }

  #demandNone(failed: readonly AnyCall[], due: readonly AnyCall[]): void {
    const [first] = failed;
    if (first === undefined) return;
    const which = `the first at ${first.at / usPerMs} ms: ${describeCall(first)}`;
    const what = `${failed.length} of ${due.length} calls have failed (${describeEndings(failed)})`;
    const { term, leader, testbed } = this.#driver;
    const victimLeads =
      leader !== undefined && this.#fault.victims.includes(testbed.computerOf(leader.id));
    const leadership = `the term has grown by ${term - this.#firstTerm}, and ${victimLeads ? "a" : "no"} victim leads`;
    // The simulator ends each fault, but a real one may last. So a group that serves nothing is not just slow.
    const isOutage = failed.length === due.length;
    this.#fail(
      "not-serving",
      `${what} while ${leadership}, ${which}; ${this.#handovers}`,
      isOutage,
    );
  }

  get #handovers(): string {
    const reasonsOf = (isEarlier: boolean): string =>
      [...this.#driver.handovers]
        .flatMap(([term, reason]) => (term < this.#firstTerm === isEarlier ? reason : []))
        .join(" ");
    return `leaders have handed over for [${reasonsOf(true)}] before the fault, and for [${reasonsOf(false)}] since`;
  }

  #checkReports(): void {
    const [code] = this.#findingCodes;
    if (code === undefined) return;
    for (const [node, at] of this.#fault.struckAt) {
      if (this.#reported.has(node) || this.#driver.nowMs - at / usPerMs < reportMs) continue;
      // A call that hangs holds up nothing while no command waits for it.
      const status = this.#driver.testbed.replicaOn(node)?.status();
      if (code === "apply_stalled" && status?.commitIndex === status?.appliedIndex) continue;
      this.#fail("not-reported", `node ${node} has no finding ${code}`, true);
    }
  }

  #fail(stall: WholeStall, what: string, isMoreThanSlow = false): void {
    const { episode, victims } = this.#fault;
    const where = victims.map((node) => `n${node}`).join(" ");
    const failure = this.#driver.failure(stall, `during ${episode.fault} on ${where}, ${what}`);
    if (isMoreThanSlow) putOff(failure);
    else missBound(() => failure);
  }
}
