import { randomUUID } from "node:crypto";
import type { NodeId } from "@quorate/core";
import { version } from "@quorate/node";
import {
  type Clock,
  explain,
  LoadRing,
  type MemberView,
  Recent,
  type ReplicaStatus,
  type ReportedEvent,
  reportedEventOf,
  type ToldEvent,
} from "@quorate/runtime";
import type { FormingWords } from "./forming-words.ts";
import { eventCountMax, type MemberReport, type ReportQuestion } from "./report.ts";

/** The least time between two refused messages that are told, in milliseconds. */
const refusalMs = 60_000;

/** What a member keeps about itself for the dashboard: its load and its events. */
export class Journal {
  #load: LoadRing | undefined;
  readonly #run = randomUUID();
  /** The time of day at the start, continued by the monotonic clock. */
  readonly #now: () => number;
  readonly #events = new Recent<ReportedEvent>(eventCountMax);
  #refusedAtMs = -Infinity;

  constructor(clock: Clock) {
    const originMs = clock.wall() - clock.now();
    this.#now = () => Math.floor(originMs + clock.now());
  }

  get measuresLoad(): boolean {
    return this.#load !== undefined;
  }

  /** Returns the load, which is kept from the first call on. */
  measureLoad(): LoadRing {
    return (this.#load ??= new LoadRing(this.#now));
  }

  /** Keeps `event` of node `id`, if it is worth telling. Returns whether it is. */
  note(id: NodeId, event: ToldEvent, words?: FormingWords): boolean {
    const atMs = this.#now();
    if (event.kind === "message-refused") {
      // A misconfigured peer would soon push out all other events.
      if (atMs - this.#refusedAtMs < refusalMs) return false;
      this.#refusedAtMs = atMs;
    }
    const reported = words ? words.of(id, event, atMs) : reportedEventOf(id, event, atMs);
    if (reported !== undefined) this.#events.add(reported);
    return reported !== undefined;
  }

  /** Keeps that the instance has the id `id` from now on. */
  noteNewId(id: NodeId, isSameGroup: boolean): void {
    const what = isSameGroup
      ? "The group had removed this instance"
      : "This instance has given up its group";
    const text = `${what}, and it continues as node ${id}${isSameGroup ? "" : " of another"}.`;
    this.#events.add({ atMs: this.#now(), kind: "members-changed", severity: "warning", text });
  }

  /** The answer to `question`, of a replica with this status and these members. */
  report(
    question: ReportQuestion,
    status: ReplicaStatus,
    members: readonly MemberView[],
  ): MemberReport {
    const isKnown = question.run === this.#run;
    return {
      run: this.#run,
      atMs: this.#now(),
      version,
      status,
      findings: explain(status),
      members: members.map(({ id, role, address, priority }) => ({ id, role, address, priority })),
      samples: this.#load?.since(isKnown ? question.fromMs : 0) ?? [],
      events: this.#events.after(isKnown ? question.eventCount : 0),
      eventCount: this.#events.count,
    };
  }
}
