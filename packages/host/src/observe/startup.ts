import { expected, isMember, type NodeId, none } from "@quorate/core";
import {
  type Finding,
  noQuery,
  type Replica,
  type ReplicaStatus,
  spareVoters,
  StopSignal,
} from "@quorate/runtime";
import type { GroupPlace } from "../api/groups.ts";
import { type GroupId, hostOf } from "../api/ids.ts";
import type { Requests } from "../api/ports.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { hostsOf, votersOf } from "../catalog/state.ts";
import { emptiedHosts } from "./advice.ts";
import { type GroupFacts, spareOf } from "./facts.ts";
import { groupsNamed, listing } from "./words.ts";

/** What the start of a host is followed with. */
export interface StartupDeps {
  readonly id: NodeId;
  readonly links: Pick<Requests, "isAlive">;
  readonly catalog: Catalog;
  readonly copies: { find(group: GroupId): LocalGroup | undefined };
}

interface LocalGroup extends GroupPlace, Pick<GroupFacts, "state"> {
  /** Whether the copy is about to open, without the help of anybody who may be away. */
  readonly isOpening: boolean;
}

// These count the host's periodic checks, of which there is one in each election timeout:
/**
 * For how long a copy is awaited while it lacks a majority or its state machine. Just after a start, every
 * copy does: no other host is heard yet, and the program has not asked for its groups.
 */
const blockedChecksMax = 10;
/** For how long copies are awaited while none of them makes progress, as when a state machine hangs. */
const stalledChecksMax = 120;

/** A read is repeated after this time, in milliseconds. Each repetition has a later entry to reach. */
const readMsMax = 3_600_000;

/**
 * Follows the copies that a host had at its start, until each has applied all that its group had committed by
 * then. That decides when the host is ready. A host that is ready stays so: whatever goes wrong later is a
 * finding, since a platform that took hosts out of service for the absence of others would lose them all.
 */
export class Startup {
  readonly #deps: StartupDeps;
  readonly #behind = new Map<GroupId, LateCopy>();
  /** For how many checks in a row the catalog has lacked a majority before it could catch up. */
  #blockedChecks = 0;
  #stalledChecks = 0;
  /** Differs from one check to the next if anything that is awaited has made progress. */
  #progress = "";
  #isReady = false;

  constructor(deps: StartupDeps) {
    const { catalog } = deps;
    this.#deps = deps;
    const known = new Set<GroupId>();
    const follow = (ids: Iterable<GroupId>): void => {
      for (const id of ids) if (!known.has(id) && this.#follow(id)) known.add(id);
    };
    follow(catalog.state.groups.keys());
    // Only a catalog that has caught up knows the groups that were created while this host was down.
    const unlisten = catalog.onChange((ids) => {
      follow(ids);
      if (catalog.isCurrent) unlisten();
    });
  }

  isReady(): boolean {
    return (this.#isReady ||= this.#hasEnded());
  }

  /** Whether the copy of `group` has yet to catch up. */
  isBehind(group: GroupId): boolean {
    return this.#behind.has(group);
  }

  /** What has yet to catch up, unless another finding says why it cannot. */
  findings(): Finding[] {
    const { id, catalog } = this.#deps;
    const groups = [...this.#behind.values()]
      .map(({ group }) => group)
      .filter((group) => group.state !== "elsewhere" && !this.#isStopped(group));
    const own = catalog.isCurrent ? undefined : catalog.replica.status();
    const lacksCatalog = own !== undefined && isAdmitted(own) && !lacksMajority(own);
    if (groups.length === 0 && !lacksCatalog) return [];
    const what = [
      ...(lacksCatalog ? ["the catalog"] : []),
      ...(groups.length > 0 ? [groupsNamed(groups)] : []),
    ];
    const isStalled = this.#stalledChecks >= stalledChecksMax;
    return [
      {
        code: "host_starting",
        severity: isStalled ? "warning" : "info",
        message:
          `Since its start, host ${id} has not caught up with ${what.join(", and ")}` +
          `${isStalled ? ", and it makes no progress" : ""}.`,
        remedy:
          (isStalled ? `Check the disk and the state machines of host ${id}. ` : "") +
          "Stop no other host until this finding has ended.",
        ...listing(groups),
      },
    ];
  }

  /** An election timeout has passed. */
  onCheck(): void {
    const { catalog } = this.#deps;
    if (catalog.isCurrent && this.#behind.size === 0) return void this.isReady();
    const own = catalog.isCurrent ? undefined : catalog.replica.status();
    this.#blockedChecks = own !== undefined && lacksMajority(own) ? this.#blockedChecks + 1 : 0;
    const progress = [progressOf(own)];
    for (const late of this.#behind.values()) {
      late.review();
      const { group } = late;
      const isBlocked = this.#isStopped(group) || (group.copy === undefined && !group.isOpening);
      late.blockedChecks = isBlocked ? late.blockedChecks + 1 : 0;
      progress.push(isBlocked ? "blocked" : progressOf(group.copy?.status()));
    }
    this.#stalledChecks = progress.join() === this.#progress ? this.#stalledChecks + 1 : 0;
    this.#progress = progress.join();
    this.isReady();
  }

  stop(): void {
    for (const late of this.#behind.values()) late.end();
  }

  #hasEnded(): boolean {
    const { catalog } = this.#deps;
    if (!catalog.isCurrent && !isAdmitted(catalog.replica.status())) return false;
    if (this.#stalledChecks >= stalledChecksMax) return true;
    if (!catalog.isCurrent && this.#blockedChecks < blockedChecksMax) return false;
    return [...this.#behind.values()].every(
      ({ group, blockedChecks }) => group.state === "failed" || blockedChecks >= blockedChecksMax,
    );
  }

  /**
   * Returns whether the group `id` has a copy here on which it counts. One that moves here has no vote yet,
   * and a group that is being restored serves nobody.
   */
  #follow(id: GroupId): boolean {
    const { id: host, catalog, copies } = this.#deps;
    const [record, group] = [catalog.state.groups.get(id), copies.find(id)];
    if (record === undefined || group === undefined || group.state === "elsewhere") return false;
    if (catalog.state.restores.has(record.named.first)) return false;
    if (hostOf(record.move?.to ?? none) === host && !votersOf(record).includes(host)) return false;
    this.#behind.set(id, new LateCopy(group, () => this.#behind.delete(id)));
    return true;
  }

  /** Whether the copy cannot catch up for a reason that has a finding of its own. */
  #isStopped({ id, state, copy }: LocalGroup): boolean {
    if (state === "failed" || state === "unclaimed" || state === "full") return true;
    if (copy !== undefined) return lacksMajority(copy.status());
    const { catalog, links } = this.#deps;
    const record = catalog.state.groups.get(id);
    if (record === undefined) return false;
    const down = new Set(hostsOf(record).filter((host) => !links.isAlive(host)));
    return spareOf(votersOf(record), down) < 0;
  }
}

/**
 * A copy that has yet to catch up. It has done so once it can answer a linearizable read. That read waits only
 * while a leader is known, since it would keep a group without a majority from becoming idle.
 */
class LateCopy {
  readonly group: LocalGroup;
  /** For how many checks in a row the copy has waited for something that may never come. */
  blockedChecks = 0;
  readonly #onEnd: () => void;
  readonly #unfollow: () => void;
  #copy: Replica<unknown, unknown> | undefined;
  #unsubscribe: (() => void) | undefined;
  #reading: StopSignal | undefined;

  constructor(group: LocalGroup, onEnd: () => void) {
    this.group = group;
    this.#onEnd = onEnd;
    this.#unfollow = group.onChange(() => this.review());
    this.review();
  }

  /** Begins the read, or begins it again after a failure, if that is possible now. */
  review(): void {
    const { copy, state } = this.group;
    if (state === "elsewhere") return this.end();
    if (copy !== this.#copy) {
      this.#release();
      this.#copy = copy;
      this.#unsubscribe = copy?.subscribe(({ kind }) => {
        if (kind === "leader-changed") this.review();
      });
    }
    if (copy === undefined || state === "failed" || copy.status().leader === none) this.#abort();
    else if (this.#reading === undefined) void this.#read(copy);
  }

  end(): void {
    this.#unfollow();
    this.#release();
    this.#onEnd();
  }

  async #read(copy: Replica<unknown, unknown>): Promise<void> {
    const signal = (this.#reading = new StopSignal());
    try {
      await copy.read(noQuery, { signal, timeoutMs: readMsMax });
      this.end();
    } catch (error) {
      expected(error);
      if (this.#reading === signal) this.#reading = undefined;
    }
  }

  #release(): void {
    this.#unsubscribe?.();
    this.#abort();
  }

  #abort(): void {
    this.#reading?.abort();
    this.#reading = undefined;
  }
}

/** Whether the host with this status in the catalog's group is one of the hosts. Otherwise it serves nothing. */
function isAdmitted(status: ReplicaStatus): boolean {
  return isMember(status.confState, status.id) && !emptiedHosts(status).includes(status.id);
}

function lacksMajority({ id, leader, confState, connected }: ReplicaStatus): boolean {
  const isThere = (voter: NodeId): boolean => voter === id || connected.includes(voter);
  return leader === none && spareVoters(confState, isThere) < 0;
}

function progressOf(status: ReplicaStatus | undefined): string {
  if (status === undefined) return "";
  const { last, appliedIndex, snapshots } = status;
  return `${last.index} ${appliedIndex} ${snapshots.receiving?.receivedBytes ?? 0}`;
}
