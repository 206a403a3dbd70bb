import { type NodeId, RaftError, shown } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { type GroupId, hostOf } from "../api/ids.ts";
import type { Requests } from "../api/ports.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { hasLostMajority, isRetired } from "../catalog/retirement.ts";
import { copyOn, type CopyRecord, groupIdsOf, type NameRecord } from "../catalog/state.ts";
import { type Copies, leaseMsMaxOf, waitTimeouts } from "../copies/copies.ts";
import type { HostWarnings } from "../copies/warnings.ts";

/** What removals work with. */
export interface RemovalsDeps {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly tickMs: number;
  readonly electionMs: number;
  readonly links: Requests;
  readonly catalog: Catalog;
  readonly copies: Copies;
  readonly warnings: HostWarnings;
}

/** A name that is retired, and not free yet. */
interface Removal {
  readonly named: NameRecord;
  readonly beganMs: number;
  /** Since when the groups have been unable to commit; undefined while one of them may be able to. */
  stoppedMs: number | undefined;
  isFreeing: boolean;
}

/**
 * Frees each retired name once its groups can acknowledge nothing more. Every host does this, so a removal
 * goes on if the host that began it fails.
 *
 * A host that has restarted counts the wait for leases from its start, with the options from `groups`, or
 * else from `limits`. Older hosts report their copies at once, so if a copy is left, the host that frees
 * the name waits too, as if all copies had the options of its own. Where options are not known, the wait is
 * `waitTimeouts`. Nobody waits for a silent host that is being removed.
 */
export class Removals {
  readonly #deps: RemovalsDeps;
  /** By the id of the first group of the name. */
  readonly #pending = new Map<GroupId, Removal>();

  constructor(deps: RemovalsDeps) {
    this.#deps = deps;
    deps.catalog.onChange((ids) => this.#onChange(ids));
    this.#onChange([...deps.catalog.state.groups.keys()]);
  }

  /** What the retired name `named` waits for and what to do about it, as the object of "waited for". */
  obstacleOf(named: NameRecord): string {
    const removal = this.#pending.get(named.first);
    const hosts = removal === undefined ? [] : this.#blockingHosts(removal);
    if (hosts.length === 0) return `the hosts to finish removing the group ${shown(named.name)}`;
    return (
      `${hosts.length === 1 ? "host" : "hosts"} ${hosts.join(", ")} to stop the group ` +
      `${shown(named.name)}, whose name stays taken until most of its copies have stopped. ` +
      "The removal continues by itself: " +
      "start or reconnect a host that is down, and restart one whose state machine hangs. If hosts are " +
      "lost for good, make sure that they are off, and call members.remove for each, or run quorate member remove"
    );
  }

  /** Called once in an election timeout. */
  onCheck(): void {
    const { clock, electionMs, warnings } = this.#deps;
    for (const removal of this.#pending.values()) {
      this.#review(removal);
      const blocking = this.#blockingHosts(removal);
      if (blocking.length === 0 || clock.now() - removal.beganMs < waitTimeouts * electionMs) {
        continue;
      }
      warnings.note(`removal ${blocking.join()}`, undefined, () => {
        return new RaftError(
          "unavailable",
          `a removal waits for ${this.obstacleOf(removal.named)}`,
        );
      });
    }
  }

  #onChange(ids: readonly GroupId[]): void {
    const { catalog, clock } = this.#deps;
    const changed = new Set<Removal>();
    for (const id of ids) {
      const named = catalog.state.groups.get(id)?.named;
      if (named === undefined) this.#pending.delete(id);
      if (named === undefined || !isRetired(catalog.state, named)) continue;
      const removal = this.#pending.getOrInsertComputed(named.first, () => ({
        named,
        beganMs: clock.now(),
        stoppedMs: undefined,
        isFreeing: false,
      }));
      changed.add(removal);
    }
    for (const removal of changed) this.#review(removal);
  }

  #review(removal: Removal): void {
    const { catalog, clock } = this.#deps;
    if (removal.isFreeing) return;
    const isStopped = this.#blockingHosts(removal).length === 0;
    removal.stoppedMs = isStopped ? (removal.stoppedMs ?? clock.now()) : undefined;
    if (removal.stoppedMs === undefined) return;
    if (clock.now() - removal.stoppedMs < this.#graceMs(removal)) return;
    removal.isFreeing = true;
    const group = removal.named.first;
    void catalog.submit({ kind: "remove", group }, () => this.#pending.has(group));
  }

  /** The hosts whose copies could still commit in some group of the name, in ascending order. */
  #blockingHosts(removal: Removal): NodeId[] {
    const { catalog, links } = this.#deps;
    // Only an operator can know that a host which does not answer will never run again.
    const isGivenUp = (host: NodeId): boolean =>
      catalog.state.drains.get(host) === "leaving" && !links.isAlive(host);
    const blocking = this.#majoritiesLeft(removal).flatMap((running) => {
      const hosts = running.map(({ node }) => hostOf(node));
      return hosts.filter((host) => !isGivenUp(host));
    });
    return [...new Set(blocking)].sort((a, b) => a - b);
  }

  /** For each group of the name that has not lost its majority, the copies that may still run. */
  #majoritiesLeft({ named }: Removal): CopyRecord[][] {
    return groupIdsOf(named).flatMap((id) => {
      const group = this.#deps.catalog.state.groups.get(id);
      if (group === undefined) return [];
      // A copy that is still new learns that the name is retired before it could open.
      const running = group.copies.filter(({ state }) => state === "ready");
      return hasLostMajority(group, running) ? [] : [running];
    });
  }

  /** How long the name stays taken after its groups have stopped committing, in milliseconds. */
  #graceMs(removal: Removal): number {
    const { id: host, catalog, copies, electionMs } = this.#deps;
    // A host that is being removed may only seem silent, since this host has just started.
    if (this.#majoritiesLeft(removal).length > 0) return 2 * electionMs;
    const groups = groupIdsOf(removal.named).flatMap((id) => catalog.state.groups.get(id) ?? []);
    if (!groups.some((group) => group.copies.some(({ state }) => state === "ready"))) return 0;
    // A copy that has not stopped may lead, and answer reads until its lease has run out. Hosts of 0.8.0 and
    // older report their copies as lost without waiting for that. They are trusted to have the options of
    // this host's copy. The options of a host without a copy prove nothing.
    const own = groups.filter((group) => copyOn(group, host) !== undefined);
    const limits = own.map(({ id }) => copies.find(id)?.definition?.limits).find(Boolean);
    return leaseMsMaxOf(limits, this.#deps);
  }
}
