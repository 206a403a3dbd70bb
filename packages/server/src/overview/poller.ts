import type { NodeId } from "@quorate/core";
import type { Clock, ReplicaStatus, Timer } from "@quorate/runtime";
import { type GroupView, groupViewOf, newestMembers } from "./group-view.ts";
import type { MemberReport, ReportQuestion } from "./report.ts";
import { type Ask, Source } from "./source.ts";

/** The time between two polls, in milliseconds. */
const pollMs = 1000;
/** How long after an event a poll begins, in milliseconds. Events in between share it. */
const soonMs = 100;
/** How long a poll waits for members that have been answering, in milliseconds. */
const graceMs = 100;

/** What a poller works with. */
export interface GroupPollerDeps {
  readonly clock: Clock;
  readonly ask: Ask;
  /** The report of the reporter itself. */
  report(question: ReportQuestion): MemberReport;
}

/** A function that receives each view of the group. It must not throw. */
export type Viewer = (groupView: GroupView) => void;

/** Polls all members, and shows the result to all viewers. Without a viewer it does nothing. */
export class GroupPoller {
  readonly #deps: GroupPollerDeps;
  #own: Source;
  readonly #sources = new Map<NodeId, Source>();
  readonly #viewers = new Set<Viewer>();
  #groupView: GroupView | undefined;
  /** Begins the next poll, at `#dueMs`. */
  #next: Timer | undefined;
  #dueMs = 0;
  /** Ends the present poll; undefined between polls. */
  #grace: Timer | undefined;

  /** `id` is the reporter's. */
  constructor(id: NodeId, deps: GroupPollerDeps) {
    this.#deps = deps;
    this.#own = new Source(id, deps.clock);
  }

  /** The reporter goes on as `id`, perhaps in a group where all ids mean other nodes. */
  renew(id: NodeId): void {
    this.#own = new Source(id, this.#deps.clock);
    this.#sources.clear();
    this.hurry();
  }

  /** Shows `viewer` the group now and from then on, until the returned function is called. */
  view(viewer: Viewer): () => void {
    this.#viewers.add(viewer);
    if (this.#viewers.size === 1) {
      for (const source of this.#sources.values()) source.resume();
      this.#begin();
    } else if (this.#groupView !== undefined) viewer(this.#groupView);
    return () => {
      if (!this.#viewers.delete(viewer) || this.#viewers.size > 0) return;
      this.#next?.cancel();
      this.#grace?.cancel();
      this.#grace = undefined;
      this.#groupView = undefined;
    };
  }

  /** Something has happened that viewers should see soon. */
  hurry(): void {
    if (this.#viewers.size === 0) return;
    if (this.#dueMs - this.#deps.clock.now() > soonMs) this.#beginIn(soonMs);
  }

  /** Shows what is known, without waiting for anybody. */
  show(): void {
    if (this.#viewers.size === 0) return;
    this.#grace?.cancel();
    this.#grace = undefined;
    const own = this.#look();
    const groupView = groupViewOf(own, [...this.#sources.values()], this.#deps.clock.wall());
    this.#groupView = groupView;
    for (const viewer of this.#viewers) viewer(groupView);
  }

  #beginIn(ms: number): void {
    const { clock } = this.#deps;
    this.#next?.cancel();
    this.#dueMs = clock.now() + ms;
    this.#next = clock.setTimer(ms, () => this.#begin());
  }

  #begin(): void {
    const { clock } = this.#deps;
    this.#beginIn(pollMs);
    this.#grace ??= clock.setTimer(graceMs, () => this.show());
    this.#look();
    for (const source of this.#sources.values()) {
      if (source !== this.#own) void this.#ask(source);
    }
    this.#showIfComplete();
  }

  async #ask(source: Source): Promise<void> {
    await source.ask(this.#deps.ask);
    this.#showIfComplete();
    if (this.#grace !== undefined || source.present === undefined) return;
    // A poll does not wait for a member that is back.
    const shown = this.#groupView?.members.find(({ member }) => member.id === source.id);
    if (shown?.member.silence !== undefined) this.hurry();
  }

  #showIfComplete(): void {
    if (this.#grace === undefined) return;
    if (![...this.#sources.values()].some(({ isAwaited }) => isAwaited)) this.show();
  }

  /** Takes the reporter's own report, and finds out whom to ask. Returns its status. */
  #look(): ReplicaStatus {
    const [{ clock }, { id }] = [this.#deps, this.#own];
    const report = this.#deps.report(this.#own.history.question);
    this.#own.take(report, 0);
    this.#sources.set(id, this.#own);
    const members = newestMembers(this.#sources.values());
    // A node that is joining knows only who has connected to it.
    const ids = new Set([id, ...(members.size > 0 ? members.keys() : report.status.connected)]);
    for (const known of this.#sources.keys()) if (!ids.has(known)) this.#sources.delete(known);
    for (const each of ids) {
      if (!this.#sources.has(each)) this.#sources.set(each, new Source(each, clock));
    }
    return report.status;
  }
}
