// A job's history, requests and pause are all in one key. A scheduler of 0.2.0 keeps fields that it does not
// know, but stops at any other key below the job, and a user may have no rights outside the job. The price is
// a short history.
import { assert, RaftError, shown } from "@quorate/core";
import { backoffMs, type CallOptions, retrying } from "@quorate/runtime";
import { type Comparison, type Operation, prefixRange, transactionIf } from "@quorate/store";
import { callFields, checkFields, invalid } from "../front/checks.ts";
import { CallScope, type Connection } from "../front/connection.ts";
import { jsonOf } from "../locks/json.ts";
import { predatesGroup } from "./group-start.ts";
import { historyWith } from "./history.ts";
import type { JobStatus } from "./job.ts";
import { isSameSchedule } from "./moves.ts";
import {
  jobKey,
  type JobRecords,
  type JobState,
  never,
  requestCountMax,
  type SeenHeartbeat,
} from "./records.ts";
import { backoff } from "./retries.ts";
import { agreedTime, freeSlotAfter } from "./slots.ts";
import { JobReader, slotsOf } from "./status.ts";

/** A time after every slot that is still a valid date. The cron parser would throw at `never`. */
const endOfTime = 1e15;
/** How many ids of requests a job remembers. Every write of its state includes them. */
const runIdCountMax = 4;

/** Computes the next state of a job. It returns `state` itself if there is nothing to change. */
type Change = (state: JobState, living: readonly SeenHeartbeat[], time: number) => JobState;

/**
 * Reads, runs, pauses, resumes or forgets a job, from any process. Like a scheduler, it changes the
 * job's state only by compare-and-set, and starts over if another process has written first.
 */
export class JobControls {
  readonly #connection: Connection;
  readonly #reader: JobReader;
  readonly #name: string;
  readonly #scope: CallScope;

  /** An instance serves one call, whose timeout begins here. Throws `invalid_argument`. */
  constructor(connection: Connection, name: string, options: CallOptions) {
    if (typeof name !== "string" || name === "" || !name.isWellFormed()) {
      throw invalid(`give the name of a job: got ${shown(name)}`);
    }
    checkFields("the options of a call about a job", options, callFields);
    this.#connection = connection;
    this.#reader = new JobReader(connection);
    this.#name = name;
    this.#scope = new CallScope(connection.platform, options);
  }

  async status(): Promise<JobStatus | undefined> {
    const { records } = await this.#reader.read(this.#name, this.#scope.next);
    return records.isKnown ? this.#reader.statusOf(this.#name, records) : undefined;
  }

  /** Requests a run, unless one of the job's latest requests has had the same `id`. */
  async run(id?: string): Promise<{ slot: number; job: JobStatus }> {
    let slot = 0;
    const job = await this.#change((state, living, time) => {
      const { open, requested = [], runIds = [] } = state;
      const earlier = runIds.find(([other]) => other === id);
      slot = earlier?.[1] ?? time;
      if (earlier !== undefined) return state;
      this.#checkRunners(state, living);
      // The work may use its slot as an idempotency key, so a manual run needs a slot that no other
      // run has. Scheduled slots are always whole seconds.
      const taken = new Set([
        ...requested,
        ...open.map((claim) => claim.slot),
        ...historyWith(state).map(([past]) => past),
      ]);
      while (slot % 1000 === 0 || taken.has(slot)) slot += 1;
      const ids = id !== undefined && {
        runIds: [[id, slot] as const, ...runIds].slice(0, runIdCountMax),
      };
      return { ...state, requested: [...requested, slot], ...ids };
    });
    return { slot, job };
  }

  /**
   * Pauses the job by marking every slot as spent. That also stops processes of version 0.2.0,
   * which do not know the field `paused`.
   */
  pause(): Promise<JobStatus> {
    return this.#change((state, _, time) => {
      if (state.paused !== undefined) return state;
      const paused = { at: time, spent: state.spent };
      return { ...state, paused, spent: [[0, endOfTime]], nextSlot: never, missedSlot: undefined };
    });
  }

  resume(): Promise<JobStatus> {
    return this.#change((state, living, time) => {
      if (state.paused === undefined) return state;
      const { spent } = state.paused;
      // The job's processes publish their time at each slot, which corrects this clock if it is
      // behind. If it is ahead, they will move the next slot back themselves.
      const times = living.filter((one) => isSameSchedule(one, state)).map((one) => one.time);
      const since = Math.max(time, agreedTime(times, time));
      const nextSlot = freeSlotAfter(slotsOf(this.#connection.platform, state), spent, since);
      return { ...state, paused: undefined, spent, nextSlot };
    });
  }

  async forget(): Promise<void> {
    const range = prefixRange(jobKey(this.#name));
    for (let count = 0; ; await this.#backOff(++count)) {
      const { records, revision } = await this.#read();
      const [living] = this.#reader.livingIn(records);
      if (living !== undefined) {
        const why = `is still scheduled by ${shown(living.process)}: stop it there, or pause it`;
        throw this.#refusal("precondition_failed", why);
      }
      const isOld: Comparison = { ...range, target: "modRevision", is: "<", operand: revision + 1 };
      if (await this.#writeIf(isOld, { kind: "delete", ...range })) return;
    }
  }

  #checkRunners({ open, requested = [] }: JobState, living: readonly SeenHeartbeat[]): void {
    const staying = living.filter(({ isLeaving }) => isLeaving !== true);
    if (staying.length === 0) {
      throw this.#refusal("precondition_failed", "is scheduled by no process: start one first");
    }
    if (staying.every(({ asks }) => asks === undefined)) {
      const why =
        "is scheduled only by processes of 0.2.0, which cannot run a job on request: upgrade one";
      throw this.#refusal("unsupported_version", why);
    }
    if (open.length + requested.length > 0 && staying.some(({ skips }) => skips === true)) {
      throw this.#refusal(
        "busy",
        'has a run under way, and its overlap is "skip": try again later',
      );
    }
    if (requested.length >= requestCountMax) {
      throw this.#refusal(
        "busy",
        `has ${requested.length} runs that wait already: try again later`,
      );
    }
  }

  async #change(change: Change): Promise<JobStatus> {
    const key = jobKey(this.#name);
    for (let count = 0; ; await this.#backOff(++count)) {
      const { records, revision: current } = await this.#read();
      const { state, problem, revision: written } = records;
      if (problem) throw this.#refusal("precondition_failed", `is damaged: ${problem.reason}`);
      assert(state !== undefined, "a job that is known, and not damaged, has a state");
      const time = Math.floor(this.#connection.platform.clock.wall());
      // Once the state is rewritten, its revision no longer shows which slots an earlier group may
      // have run. So such requests are dropped here, and for such a slot the call waits until a
      // scheduler has dealt with it.
      const isOld = (slot: number): boolean => predatesGroup(slot, { written, current }, time);
      const known = state.requested?.some(isOld) ? { ...state, requested: undefined } : state;
      const changed = change(known, this.#reader.livingIn(records), time);
      if (changed === known) return this.#reader.statusOf(this.#name, records);
      if (isOld(changed.nextSlot)) continue;
      const isSame: Comparison = { key, target: "modRevision", is: "=", operand: written };
      if (!(await this.#writeIf(isSame, { kind: "put", key, value: jsonOf(changed) }))) continue;
      records.state = changed;
      return this.#reader.statusOf(this.#name, records);
    }
  }

  async #read(): Promise<{ records: JobRecords; revision: number }> {
    const read = await this.#reader.read(this.#name, this.#scope.next);
    if (read.records.isKnown) return read;
    throw this.#refusal("key_not_found", "is unknown: no process has scheduled it in this group");
  }

  async #writeIf(comparison: Comparison, operation: Operation): Promise<boolean> {
    const { result } = await this.#connection.write(
      transactionIf([comparison], [operation]),
      this.#scope.nextWrite(),
    );
    return result.kind === "transaction" && result.succeeded;
  }

  /**
   * Waits for a random time after `count` attempts have lost to other writers, or until the store
   * closes. Throws `unavailable` if the call has too little time left.
   */
  async #backOff(count: number): Promise<void> {
    const connection = this.#connection;
    const { random } = connection.platform;
    const ms = (backoffMs(count - 1, backoff) * random.uint32()) / 2 ** 32;
    if (this.#scope.leftMs <= ms + 1) {
      throw this.#refusal("unavailable", `was changed by others first, ${count} times: try again`);
    }
    await connection
      .scope()
      .within<void>(ms, (end) => connection.onClose(end), { routine: retrying });
  }

  #refusal(code: RaftError["code"], why: string): RaftError {
    return new RaftError(code, `job ${shown(this.#name)} ${why}`, { outcome: "not-applied" });
  }
}
