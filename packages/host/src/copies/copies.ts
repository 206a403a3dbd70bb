import { RaftError, shown } from "@quorate/core";
import { fileCheckMs, innerOf, isSingle, Scope, StopSignal } from "@quorate/runtime";
import type { GroupLimits } from "../api/host.ts";
import type { GroupId } from "../api/ids.ts";
import { copyOn, groupIdsOf, type NameRecord } from "../catalog/state.ts";
import { transferCountMax } from "../placement/leader-return.ts";
import { Semaphore } from "../placement/semaphore.ts";
import { Endings } from "./endings.ts";
import { type Definition, type GroupDeps, HostedGroup } from "./hosted-group.ts";
import { Machines } from "./machines.ts";

/** What the copies of a host work with. */
export type CopiesDeps = Omit<
  GroupDeps,
  | "machines"
  | "endings"
  | "diskWork"
  | "transfers"
  | "signal"
  | "waiting"
  | "onGone"
  | "onOpened"
  | "followDeletion"
  | "isAlive"
  | "returnWaitMs"
  | "leaseMsMax"
> & { readonly tickMs: number };

/**
 * How many directories are created, opened or removed at a time. With more, more calls share an iteration of
 * the event loop, and more frames share a bundle. But the writes of a running group wait behind one call of
 * each.
 */
export const diskWorkCountMax = 64;

// In election timeouts:
/** How long a copy waits for the program, or for anything else, before its host acts and says so. */
export const waitTimeouts = 10;
/** How long a copy that has no log yet waits for the program before its host lets another host take it. */
const newWaitTimeouts = 2;

/**
 * For how long a lease may rest on a copy with these `limits` after the copy has stopped, in milliseconds.
 * If they are not known, the copy may have had any, so the wait is a long one.
 */
export function leaseMsMaxOf(
  limits: GroupLimits | undefined,
  { tickMs, electionMs }: Pick<CopiesDeps, "tickMs" | "electionMs">,
): number {
  if (limits === undefined) return waitTimeouts * electionMs;
  const { leaseReads = false, electionTimeoutTicks } = limits.raft ?? {};
  if (!leaseReads) return 0;
  return electionTimeoutTicks === undefined ? electionMs : electionTimeoutTicks * tickMs;
}

/**
 * The groups that a host has to do with: it has a copy, or its program has asked for them.
 *
 * A host *declines* a group if its program gives no state machine in time, or if a copy fails before it has
 * joined, and accepts again once it has a state machine. A copy that fails later stays, with its directory.
 */
export class Copies {
  /** Is called when a copy has opened. Must not throw. */
  onOpened: (group: HostedGroup) => void = () => {};
  readonly #deps: GroupDeps;
  readonly #groups = new Map<GroupId, HostedGroup>();
  /** The group that each plain state machine was given for. */
  readonly #owners = new WeakMap<object, GroupId>();
  /** The names that were declined as a whole. */
  readonly #declined = new WeakSet<NameRecord>();
  /** The groups that are being declined. Without a majority, that may take for ever. */
  readonly #declining = new WeakSet<HostedGroup>();
  /** Set while files of logs are being deleted. */
  #deletion: Promise<void> | undefined;

  constructor(deps: CopiesDeps) {
    const { catalog, links, directories } = deps;
    this.#deps = {
      ...deps,
      machines: new Machines(),
      endings: new Endings(),
      diskWork: new Semaphore(diskWorkCountMax),
      transfers: new Semaphore(transferCountMax),
      signal: new StopSignal(),
      waiting: new Map(),
      isAlive: (id) => links.isAlive(id),
      returnWaitMs: (id) => links.returnWaitMs(id),
      leaseMsMax: (limits) => leaseMsMaxOf(limits, deps),
      onOpened: (group) => this.onOpened(group),
      onGone: ({ id }) => this.#groups.delete(id),
      followDeletion: () => this.#followDeletion(),
    };
    let wasCurrent = false;
    catalog.onChange((ids) => {
      // A snapshot may have skipped the whole life of a group that has a directory.
      this.#review(catalog.isCurrent === wasCurrent ? ids : [...ids, ...directories.groups]);
      wasCurrent = catalog.isCurrent;
    });
    links.onLiveness((id) => {
      if (links.isAlive(id)) for (const group of this.#groups.values()) group.onBack(id);
    });
    this.#review([...catalog.state.groups.keys(), ...directories.groups]);
  }

  /** The group `id`, if this host has to do with it. */
  find(id: GroupId): HostedGroup | undefined {
    return this.#groups.get(id);
  }

  /** Since when `group` has been waiting for what it `waitsFor`. */
  waitedMs(group: HostedGroup): number {
    const now = this.#deps.clock.now();
    return now - (this.#deps.waiting.get(group) ?? now);
  }

  /** Throws `invalid_options` if `definition` has the state machine of a group other than `id`. */
  checkOwner(id: GroupId | undefined, { stateMachine }: Definition): void {
    const ownerId = this.#owners.get(stateMachine);
    if (ownerId === undefined || ownerId === id || !isSingle(stateMachine)) return;
    const owner = this.#groups.get(ownerId);
    if (owner?.record === undefined && stateMachine.snapshots !== undefined) return;
    const which =
      owner?.record === undefined ? "a removed group" : `the group ${shown(owner.name)}`;
    const message = `stateMachine is that of ${which}: each group needs one of its own`;
    throw new RaftError("invalid_options", message);
  }

  /** The program has asked for the group `id`. What it has said first counts. */
  define(id: GroupId, definition: Definition): HostedGroup {
    const group = this.#groupOf(id);
    if (group.definition !== undefined) return group;
    if (isSingle(definition.stateMachine)) this.#owners.set(definition.stateMachine, id);
    group.definition = definition;
    group.retry();
    return group;
  }

  /** The groups that this host has something of. */
  all(): Iterable<HostedGroup> {
    return this.#groups.values();
  }

  /** Acts on the groups that have waited too long. */
  onCheck(): void {
    const { id: host, catalog, electionMs, warnings, waiting } = this.#deps;
    for (const group of [...waiting.keys()]) {
      const { waitsFor, name } = group;
      const timeouts = this.waitedMs(group) / electionMs;
      if (waitsFor === "machine") void group.review();
      else if (waitsFor === "program") this.#onUnclaimed(group, timeouts);
      else if (timeouts < waitTimeouts) continue;
      else if (waitsFor === "disk") {
        if (timeouts >= waitTimeouts * group.pauseFactor) group.retry();
      } else if (waitsFor === "predecessor") {
        warnings.note("held", name, (groups) => heldBack(host, groups));
      } else if (catalog.isCurrent) {
        warnings.note("unreplaced", name, (groups) => unreplaced(host, groups));
      } else warnings.note("missing", name, (groups) => missing(host, groups));
    }
  }

  /** Resolves once each copy has its files, or has ended. A copy without them first saves its state. */
  async checkFiles(): Promise<unknown> {
    await this.#followDeletion();
    return Promise.all([...this.all()].map(async ({ copy }) => innerOf(copy).fileWatch?.check()));
  }

  /** Hands over the leaderships, and closes all copies. */
  async close(): Promise<void> {
    this.#deps.signal.abort();
    await Promise.all([...this.#groups.values()].map((group) => group.review()));
  }

  #followDeletion(): Promise<void> {
    return (this.#deletion ??= this.#checkUntilCalm().finally(() => (this.#deletion = undefined)));
  }

  /** A deletion takes its time from one directory to the next, so all are checked until it reaches no more. */
  async #checkUntilCalm(): Promise<void> {
    const { catalog, clock, signal } = this.#deps;
    const scope = new Scope(clock, signal);
    const deleted = new Set<unknown>();
    for (let count = -1; deleted.size > count && scope.isRunning;) {
      count = deleted.size;
      const replicas = [catalog.replica, ...[...this.all()].map(({ copy }) => copy)];
      const watches = replicas.flatMap((replica) => innerOf(replica).fileWatch ?? []);
      for (const watch of watches) if (!deleted.has(watch)) void watch.check();
      await scope.sleep(fileCheckMs);
      for (const watch of watches) if (watch.trouble?.isDeleted === true) deleted.add(watch);
    }
  }

  #onUnclaimed(group: HostedGroup, timeouts: number): void {
    const { id: host, catalog, warnings } = this.#deps;
    const { record, name } = group;
    if (record === undefined) return;
    const own = copyOn(record, host);
    if (timeouts >= waitTimeouts) {
      warnings.note("unclaimed", name, (groups) => unclaimed(host, groups));
      if (own === undefined) group.giveUp();
    }
    const limit = own?.state === "new" ? newWaitTimeouts : waitTimeouts;
    if (timeouts < limit || record.declined.includes(host) || this.#declining.has(group)) return;
    this.#declining.add(group);
    const isWanted = (): boolean => group.definition === undefined;
    void catalog
      .submit({ kind: "decline", group: group.id, host }, isWanted)
      .then(() => this.#declining.delete(group));
    if (this.#declined.has(record.named)) return;
    // Otherwise each of the other shards would be sent here in turn, only to wait.
    this.#declined.add(record.named);
    for (const id of groupIdsOf(record.named)) {
      const other = catalog.state.groups.get(id);
      if (other === undefined || copyOn(other, host) !== undefined) continue;
      void catalog.submit({ kind: "decline", group: id, host }, isWanted);
    }
  }

  #review(ids: readonly GroupId[]): void {
    const { id: host, catalog, directories, signal } = this.#deps;
    if (signal.aborted) return;
    for (const id of ids) {
      const record = catalog.state.groups.get(id);
      const isHere =
        record !== undefined &&
        (copyOn(record, host) !== undefined || record.declined.includes(host));
      const concerns = isHere || this.#groups.has(id) || directories.nodesOf(id).length > 0;
      if (concerns) void this.#groupOf(id).review();
    }
  }

  #groupOf(id: GroupId): HostedGroup {
    return this.#groups.getOrInsertComputed(id, () => new HostedGroup(id, this.#deps));
  }
}

function unclaimed(host: number, groups: string): RaftError {
  return new RaftError(
    "unavailable",
    `host ${host} is to hold a copy of ${groups}, but its program has given no state machine: call ` +
      "host.replica or host.shards on every host, or set the option groups. Meanwhile, other hosts hold " +
      "what they can",
  );
}

function heldBack(host: number, groups: string): RaftError {
  return new RaftError(
    "unavailable",
    `host ${host} has not begun its copy of ${groups}, since a removed group of that name is still in a ` +
      "call of its state machine there. If that call never ends, restart the host",
  );
}

function missing(host: number, groups: string): RaftError {
  return new RaftError(
    "unavailable",
    `host ${host} has no copy of ${groups}, and cannot tell whether the copy was removed or lost until it ` +
      "reaches a majority of the hosts: start them, or check the network between them",
  );
}

function unreplaced(host: number, groups: string): RaftError {
  return new RaftError(
    "log_lost",
    `host ${host} has lost its copy of ${groups}, and has no new one yet: that needs a majority of the ` +
      "copies, and of the hosts. If most copies are lost, only host.remove frees the name, or quorate group remove",
  );
}
