import { byteStringOf, type Operation } from "@quorate/store";
import { missBound } from "../../../../src/engine/patience.ts";
import { WholeLivenessFailure } from "../../../../src/whole/checks/liveness.ts";
import { JobChecker, type Start } from "../../../../src/whole/store/checkers/jobs.ts";
import type { State } from "../../../../src/whole/store/model/state.ts";
import { type JobPlan, periodOf } from "../plan.ts";
import { wallStartMs } from "../ports/machine.ts";
import { type Conditions, recoveryMs } from "./conditions.ts";
import { ControlChecker, isManual } from "./controls.ts";
import { Growth } from "./growth.ts";
import type { Group } from "./origins.ts";
import { quietMs } from "./reports.ts";

/** How many calls may come between two starts, one after the other. */
const callCount = 10;
/** How many must fit into `lateMsMax` for any slot to start. */
const startCallCount = 8;

/** An attempt that the state of a job has. Its slot is a time of day. */
interface StoredClaim {
  readonly process: string;
  readonly slot: number;
  readonly attempt: number;
}

interface StoredState {
  readonly open: readonly StoredClaim[];
  readonly paused?: unknown;
}

/** Whether `operation` writes a state of a job in which `process` has a run. */
export function claimsFor(process: string, operation: Operation): boolean {
  if (operation.kind === "transaction") {
    return operation.success.some((step) => claimsFor(process, step));
  }
  if (operation.kind !== "put" || !/^_quorate\/jobs\/[^/]+\/$/.test(operation.key)) return false;
  return storedStateOf(operation.value).open.some((claim) => claim.process === process);
}

function storedStateOf(value: Uint8Array | string): StoredState {
  return JSON.parse(typeof value === "string" ? value : byteStringOf(value)) as StoredState;
}

/**
 * L7: slots start while nothing is in their way; one that never does is reported, and had a reason. Also
 * checks I23 and I28. Slots are given in the world's time.
 */
export class SlotChecker {
  readonly controls: ControlChecker;
  readonly slots: Growth;
  readonly #conditions: Conditions;
  readonly #job: JobPlan;
  readonly #once = new Map<Group, JobChecker>();
  /** The slots that every version in force had, and that have not started. */
  readonly #owed = new Set<number>();
  readonly #started = new Set<number>();
  readonly #reportsMs: number[] = [];
  /** All slots up to this time have been looked at. */
  #seenMs = 0;
  /** When a run last began, or ended, or something else was in the way of the next. */
  #busyMs = 0;
  #callMs = 0;
  #periodMs = 0;
  /** The processes that the state of the job has a run of. */
  #claimants: readonly string[] = [];
  /** The process that first claimed each attempt that has not started, by slot and attempt. */
  readonly #unstarted = new Map<string, string>();
  /** The latest attempts that the state had, by slot and attempt. */
  #open: ReadonlySet<string> = new Set();
  #isPaused = false;
  #stateRevision = 0;

  constructor(conditions: Conditions, job: JobPlan) {
    this.#conditions = conditions;
    this.#job = job;
    this.controls = new ControlChecker(conditions, job);
    this.slots = new Growth("slot", conditions);
  }

  /** A process whose claim the group has applied, and that has yet to call the work. */
  get unstartedClaimant(): string | undefined {
    return [...this.#unstarted].find(([id]) => this.#open.has(id))?.[1];
  }

  /** Returns the process that first claimed the attempt. */
  started(group: Group, start: Start): string | undefined {
    const id = `${start.slot}/${start.attempt}`;
    const claimant = this.#unstarted.get(id);
    this.#unstarted.delete(id);
    const once = this.#once.getOrInsertComputed(group, () => new JobChecker(this.#job.retries));
    once.started(start, 0);
    // A process may stall between claiming a slot and starting it, so slots have no order within a group.
    if (start.attempt === 1 && !isManual(start.slot)) this.slots.given(group, start.slot, 0);
    this.controls.started(start.slot);
    if (!isManual(start.slot)) this.#started.add(start.slot);
    this.#owed.delete(start.slot);
    this.#busyMs = this.#conditions.now() + this.#job.runMs;
    this.#callMs = 0;
    return claimant;
  }

  reported(): void {
    this.#reportsMs.push(this.#conditions.now());
  }

  /** Call this at each new state of the store, and often in between. */
  check(state: State): void {
    const conditions = this.#conditions;
    const { name, ttlMs, lateMsMax } = this.#job;
    const nowMs = conditions.now();
    const periodMs = Math.max(...conditions.versions.map((each) => periodOf(this.#job, each)));
    if (periodMs !== this.#periodMs) this.#changePeriod(periodMs);
    const after = (ms: number): number => ms - (ms % periodMs) + periodMs;
    for (let slot = after(this.#seenMs); slot <= nowMs; slot += periodMs) {
      if (this.#started.size > 0 && !this.#started.has(slot)) this.#owed.add(slot);
    }
    this.#seenMs = Math.max(this.#seenMs, nowMs);
    const wasPaused = this.#isPaused;
    this.#read(state);
    if (wasPaused || this.#isPaused) this.#forgive();
    // Only a run holds up the others: a dead process that had none is in nobody's way.
    const deaths = conditions.deaths.filter(({ process }) => this.#claimants.includes(process));
    const isHopeless = startCallCount * conditions.callMs > lateMsMax;
    if (isHopeless || conditions.clearFromMs(ttlMs, deaths) > nowMs) {
      this.#busyMs = Math.max(this.#busyMs, nowMs);
    }
    this.#callMs = Math.max(this.#callMs, conditions.callMs);
    const lateMs = nowMs - after(this.#busyMs);
    const boundMs = recoveryMs + callCount * this.#callMs;
    if (lateMs <= boundMs) return;
    const what = `job ${name} has been due for ${Math.round(lateMs)} ms with nothing in its way`;
    missBound(() => new WholeLivenessFailure("job-stalled", what), lateMs, boundMs);
  }

  /** The run is over. Slots before the last one that started will never start. */
  finish(): void {
    const conditions = this.#conditions;
    const { name, lateMsMax, ttlMs, runMs, hasOnError } = this.#job;
    this.controls.finish();
    const started = [...this.#started].filter((slot) => slot <= conditions.now());
    const last = Math.max(...started);
    for (const slot of this.#owed) {
      if (slot > last) continue;
      const [fromMs, untilMs] = [slot - ttlMs - runMs - 2 * recoveryMs, slot + lateMsMax];
      if (conditions.hadWrongTime(fromMs, untilMs)) continue;
      // A new group leaves out the slots that were due before it, and warns of its loss as a whole.
      if (conditions.hadRegrouping(fromMs, untilMs)) continue;
      const hasReason =
        conditions.hadOutage(fromMs, untilMs) ||
        conditions.hadAbruptDeath(fromMs, untilMs) ||
        conditions.wasSlow(fromMs, untilMs);
      if (!hasReason) {
        throw new WholeLivenessFailure("slot-missed", `job ${name} has left out slot ${slot}`);
      }
      // An `onError` hears of each gap.
      const sinceMs = hasOnError
        ? Math.max(...started.filter((one) => one < slot))
        : slot - quietMs;
      if (this.#reportsMs.some((ms) => ms >= sinceMs)) continue;
      const what = `job ${name} has left out slot ${slot} without a word`;
      throw new WholeLivenessFailure("not-reported", what);
    }
  }

  /**
   * A changed expression also replaces the slots that a job which is catching up has yet to start. The new
   * one may apply at any moment of its deploy, so those slots are no longer owed once the deploy begins.
   */
  #changePeriod(periodMs: number): void {
    this.#periodMs = periodMs;
    const last = this.#lastStarted;
    for (const slot of this.#owed) {
      if (slot > last && slot % periodMs !== 0) this.#owed.delete(slot);
    }
  }

  /** The latest slot that has started, leaving out those that a wrong clock has started early. */
  get #lastStarted(): number {
    const nowMs = this.#conditions.now();
    return Math.max(...[...this.#started].filter((slot) => slot <= nowMs));
  }

  /** A pause gives up the slots that have not started. */
  #forgive(): void {
    const nowMs = this.#conditions.now();
    const last = this.#lastStarted;
    for (const slot of this.#owed) if (slot > last) this.#owed.delete(slot);
    // By a clock that is ahead, the pause may also cover a slot just after its end.
    this.#seenMs = nowMs + this.#conditions.skewMs;
    this.#busyMs = Math.max(this.#busyMs, nowMs);
  }

  #read({ keys }: State): void {
    const key = keys.find((each) => each.key === `_quorate/jobs/${this.#job.name}/`);
    if (key === undefined || key.modRevision === this.#stateRevision) return;
    this.#stateRevision = key.modRevision;
    const { open, paused } = storedStateOf(key.value);
    this.#isPaused = paused !== undefined;
    this.#claimants = open.map(({ process }) => process);
    const claims = new Map(
      open.map((one) => [`${one.slot - wallStartMs}/${one.attempt}`, one.process]),
    );
    for (const [id, process] of claims) {
      if (!this.#open.has(id) && !this.#unstarted.has(id)) this.#unstarted.set(id, process);
    }
    this.#open = new Set(claims.keys());
  }
}
