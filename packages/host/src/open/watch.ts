import { isMember, membersOf, type NodeId, none, RaftError } from "@quorate/core";
import { type Clock, explain, innerOf, routinely, type Timer } from "@quorate/runtime";
import type { GroupId } from "../api/ids.ts";
import type { Links } from "../api/links.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { groupsInUse, isRetired } from "../catalog/retirement.ts";
import { nameOf, votersOf } from "../catalog/state.ts";
import { type Copies, waitTimeouts } from "../copies/copies.ts";
import type { HostWarnings } from "../copies/warnings.ts";
import { aboutEmptied, emptiedHosts, wayBack } from "../observe/advice.ts";
import { type Damage, damageWarning, isDamage, SpareCopies } from "../observe/damage.ts";
import { spareOf } from "../observe/facts.ts";
import { Startup } from "../observe/startup.ts";
import { Planner } from "../placement/planner.ts";
import { noteFailing } from "./failing.ts";
import type { Removals } from "./removals.ts";

/** What the watch works with. */
export interface WatchDeps {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly electionMs: number;
  readonly links: Links;
  readonly catalog: Catalog;
  readonly copies: Copies;
  readonly removals: Removals;
  readonly warnings: HostWarnings;
}

/** Where `startHost` keeps the directories of copies, within its data directory. */
const hostFolderName = "host-logs";

/** After how many election timeouts a move is overdue. */
const overdueTimeouts = 60;

/**
 * The periodic check of a host, and the one timer of placement. Once in an election timeout, it checks what
 * is waiting: silent hosts, moves, removals, and copies that do not run. It never asks a healthy group for
 * its status.
 */
export class Watch {
  readonly startup: Startup;
  readonly #deps: WatchDeps;
  readonly #spares: SpareCopies;
  /** The failures by damage that were warned of. */
  readonly #warned = new WeakSet<Error>();
  readonly #planner: Planner;
  /** When this host first saw each move. */
  readonly #moves = new Map<GroupId, { readonly generation: number; readonly sinceMs: number }>();
  /** For how many checks each host has been silent, and the catalog (`none`) has had no leader. */
  #silences = new Map<NodeId, number>();
  #timer: Timer | undefined;
  #wasLate = false;

  constructor(deps: WatchDeps) {
    const { catalog, clock, links } = deps;
    this.#deps = deps;
    this.startup = new Startup(deps);
    this.#spares = new SpareCopies(deps);
    this.#planner = new Planner({
      catalog,
      clock,
      isAlive: (id) => links.isAlive(id),
      isOverdue: (id) => this.isOverdue(id),
    });
    links.onLiveness(() => this.#planner.wake());
    catalog.onChange((ids) => this.#noteMoves(ids));
    this.#noteMoves([...catalog.state.groups.keys()]);
    this.#planner.wake();
    this.#schedule();
  }

  /** Whether the group `id` has been moving for long. */
  isOverdue(id: GroupId): boolean {
    const { clock, electionMs } = this.#deps;
    const sinceMs = this.#moves.get(id)?.sinceMs ?? Infinity;
    return clock.now() - sinceMs >= overdueTimeouts * electionMs;
  }

  /** Undefined unless the copy of the group `id` has failed by what it has stored. */
  damageOf(id: GroupId): Damage | undefined {
    const directory = this.#deps.copies.find(id)?.damagedDirectory;
    if (directory === undefined) return undefined;
    return { folder: `${hostFolderName}/${directory}`, isSpare: this.#spares.isSpare(id) };
  }

  stop(): void {
    this.#warnOfDamage(true);
    this.startup.stop();
    this.#timer?.cancel();
    this.#planner.stop();
  }

  #schedule(): void {
    const { clock, electionMs } = this.#deps;
    const dueAt = clock.now() + electionMs;
    this.#timer = clock.setTimer(electionMs, () => {
      const isLate = clock.now() - dueAt >= electionMs;
      // A process that is late every time is busy and not paused, and must still get its warnings.
      const wasPaused = isLate && !this.#wasLate;
      this.#wasLate = isLate;
      this.#schedule();
      this.#check(wasPaused);
    });
    this.#timer.keepAlive?.(false);
    routinely(this.#timer);
  }

  #check(wasPaused: boolean): void {
    const { catalog, copies, removals, warnings } = this.#deps;
    copies.onCheck();
    removals.onCheck();
    this.startup.onCheck();
    this.#warnOfDamage(false);
    this.#replaceSpares();
    this.#planner.onCheck();
    if (!catalog.isCurrent) void catalog.catchUp();
    void catalog.save();
    const isAnySilent = this.#checkHosts();
    for (const id of this.#moves.keys()) {
      const group = catalog.state.groups.get(id);
      if (group === undefined || !this.isOverdue(id)) continue;
      this.#planner.wake();
      const copy = copies.find(id)?.copy;
      if (isAnySilent || copy === undefined) continue;
      const failing = innerOf(copy)
        .background?.failing()
        ?.find(({ name }) => name === "move-copy");
      warnings.note("overdue", nameOf(group), (groups) => overdue(groups, failing?.reason));
    }
    // Whatever was under way during a pause seems stalled, until it has had the time to finish.
    if (!wasPaused) this.#checkCopies();
    warnings.flush();
  }

  #checkCopies(): void {
    const { catalog, copies, warnings } = this.#deps;
    noteFailing(catalog.replica, undefined, warnings);
    for (const group of copies.all()) {
      if (group.copy !== undefined) noteFailing(group.copy, group.name, warnings);
    }
  }

  /** Replaces the failed copies that their groups can do without, and asks again about all of them. */
  #replaceSpares(): void {
    const failed = [...this.#deps.copies.all()].filter(
      (group) => group.isReplaceable || group.damagedDirectory !== undefined,
    );
    for (const group of failed) {
      if (group.isReplaceable && this.#spares.isSpare(group.id) === true) group.replace();
    }
    this.#spares.ask(failed.flatMap(({ record }) => record ?? []));
  }

  /** A warning waits for its remedy, unless this `isLastCheck`. */
  #warnOfDamage(isLastCheck: boolean): void {
    const { id: host, copies, warnings } = this.#deps;
    for (const group of copies.all()) {
      const { id, name, failure } = group;
      const damage = this.damageOf(id);
      if (!isDamage(failure) || damage === undefined || group.record === undefined) continue;
      if (damage.isSpare === undefined && (!isLastCheck || this.#warned.has(failure))) continue;
      this.#warned.add(failure);
      warnings.note(`damage ${damage.folder} ${String(damage.isSpare)}`, name, () =>
        damageWarning(host, name, failure, damage),
      );
    }
  }

  /** Returns whether a host has been silent for long. */
  #checkHosts(): boolean {
    const { id, catalog, links, warnings } = this.#deps;
    const status = catalog.replica.status();
    const silent = membersOf(status.confState).filter((host) => !links.isAlive(host));
    if (status.leader === none && silent.length === 0) silent.push(none);
    this.#silences = new Map(silent.map((host) => [host, (this.#silences.get(host) ?? 0) + 1]));
    const long = silent.filter((host) => (this.#silences.get(host) ?? 0) >= waitTimeouts);
    const emptied = long.length > 0 ? emptiedHosts(status) : [];
    for (const host of emptied) {
      warnings.note(`empty ${host}`, undefined, () => cameBackEmpty(host));
    }
    const down = new Set(silent);
    const lacksMajority =
      long.length > 0 &&
      [status.voters, ...groupsInUse(catalog.state).map(votersOf)].some(
        (voters) => voters.some((host) => down.has(host)) && spareOf(voters, down) < 0,
      );
    for (const host of long) {
      if (emptied.includes(id) || emptied.includes(host)) continue;
      warnings.note(`silent ${host} ${lacksMajority}`, undefined, () => {
        const peer = status.peers.find((each) => each.id === host);
        if (host !== none) return unheard(id, host, peer?.lostReason, lacksMajority);
        if (!isMember(status.confState, id)) return unadded(id);
        const [finding] = explain(status);
        const detail = finding === undefined ? "" : ` ${finding.message} ${finding.remedy}`;
        return new RaftError("unavailable", `the hosts have no leader for their catalog.${detail}`);
      });
    }
    if (status.state === "full") {
      const message = `the disk of host ${id} has no room for its catalog: free some, or enlarge it`;
      warnings.note("full", undefined, () => new RaftError("disk_full", message));
    }
    return long.length > 0;
  }

  #noteMoves(ids: readonly GroupId[]): void {
    const { catalog, clock } = this.#deps;
    for (const id of ids) {
      const group = catalog.state.groups.get(id);
      if (group?.move === undefined || isRetired(catalog.state, group.named)) {
        this.#moves.delete(id);
      } else if (this.#moves.get(id)?.generation !== group.generation) {
        this.#moves.set(id, { generation: group.generation, sinceMs: clock.now() });
      }
    }
  }
}

function unheard(
  self: NodeId,
  host: NodeId,
  reason: string | undefined,
  lacksMajority: boolean,
): RaftError {
  const remedy = lacksMajority
    ? `start it, since a group or the catalog has no majority. If too many hosts are lost for good, ${wayBack}`
    : `start it. If it is lost, first add a host with a new id, and then call members.remove(${host}), so that its copies are made again. The command for that is quorate member remove ${host}`;
  return new RaftError(
    "unavailable",
    `host ${self} does not hear host ${host}${reason === undefined ? "" : ` (${reason})`}: ${remedy}`,
  );
}

function cameBackEmpty(host: NodeId): RaftError {
  const { what, remedy } = aboutEmptied(host);
  return new RaftError("log_lost", `${what}: ${remedy}`);
}

function unadded(self: NodeId): RaftError {
  const message = `host ${self} was started to join, and waits: call members.add or run quorate member add on one of the others`;
  return new RaftError("unavailable", message);
}

function overdue(groups: string, failure: string | undefined): RaftError {
  const last = failure === undefined ? "" : `. The last attempt failed with ${failure}`;
  return new RaftError(
    "catch_up_failed",
    `a copy of ${groups} has been moving for a long time, and the move continues: ` +
      `quorate status, or explain() on its hosts, says what it waits for${last}`,
  );
}
