import { expected, membersOf, type NodeId, RaftError } from "@quorate/core";
import { type Clock, innerOf } from "@quorate/runtime";
import type { GroupId } from "../api/ids.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { plan } from "./rules.ts";
import { hostsToUse, voterChange } from "./voters.ts";

/** What the planner works with. */
export interface PlannerDeps {
  readonly catalog: Catalog;
  readonly clock: Clock;
  isAlive(host: NodeId): boolean;
  /** Whether the move of a copy of `group` takes so long that other moves should not wait for it. */
  isOverdue(group: GroupId): boolean;
}

/**
 * For how many election timeouts the first groups wait for hosts that have yet to start, at most. The value
 * is empirical.
 */
const startChecks = 3;

/**
 * The control loop of placement, like a controller of Kubernetes. The *catalog* is the Raft group whose
 * members are the hosts, and which records where the replicas (*copies*) of all other groups are to be. On
 * the host that leads the catalog, this class runs the rules of `plan`, and proposes their changes to the
 * catalog. It also keeps the right number of hosts voting there.
 *
 * It has no timer, and works only after `wake` or `onCheck`. One plan runs at a time, and a new leader catches
 * up before its first. A late or repeated change does no harm, since the catalog ignores one that no longer
 * fits.
 */
export class Planner {
  readonly #deps: PlannerDeps;
  #isLeader: boolean;
  #isDue = false;
  /** How often this host has begun or ceased to lead. A plan belongs to one leadership. */
  #leadership = 0;
  /** The value of `#leadership` for the last leadership in which this host has caught up with the catalog. */
  #caughtUpLeadership = -1;
  #isBusy = false;
  #isChangingVoters = false;
  /** For how many election timeouts this host has led. */
  #checkCount = 0;

  constructor(deps: PlannerDeps) {
    this.#deps = deps;
    const { catalog } = deps;
    this.#isLeader = catalog.replica.status().role === "leader";
    catalog.onChange(() => this.wake());
    catalog.replica.subscribe((event) => {
      if (event.kind === "role-changed") this.#onRole(event.role === "leader");
      else if (event.kind === "members-changed") this.wake();
    });
  }

  /** Schedules a plan. Call this when something has changed that the rules depend on. */
  wake(): void {
    this.#isDue = true;
    if (!this.#isLeader || this.#isBusy) return;
    this.#isBusy = true;
    const leadership = this.#leadership;
    this.#deps.clock.defer(() => void this.#plan(leadership));
  }

  /** Called once in each election timeout, to retry what may have failed. */
  onCheck(): void {
    if (!this.#isLeader) return;
    this.#checkCount += 1;
    if (this.#caughtUpLeadership === this.#leadership && this.#checkCount > startChecks) {
      void this.#changeVoters();
    } else this.wake();
  }

  stop(): void {
    this.#onRole(false);
  }

  #onRole(isLeader: boolean): void {
    this.#isLeader = isLeader;
    this.#isBusy = false;
    this.#leadership += 1;
    this.wake();
  }

  async #plan(leadership: number): Promise<void> {
    const { catalog } = this.#deps;
    const isWanted = (): boolean => leadership === this.#leadership;
    if (!isWanted()) return;
    // A new leader must count the moves of the last one.
    if (this.#caughtUpLeadership !== leadership && (await catalog.catchUp())) {
      this.#caughtUpLeadership = leadership;
    }
    if (!isWanted()) return;
    this.#isDue = false;
    if (this.#caughtUpLeadership === leadership && !this.#awaitsHosts()) {
      void this.#changeVoters();
      const isAlive = (host: NodeId): boolean => this.#deps.isAlive(host);
      const changes = plan(catalog.state, {
        hosts: hostsToUse(catalog.replica.members.list().confState, isAlive),
        isAlive,
        isOverdue: (group) => this.#deps.isOverdue(group),
      });
      // The next plan must see these changes, so it waits until they are applied.
      await Promise.all(changes.map((change) => catalog.submit(change, isWanted)));
    }
    if (!isWanted()) return;
    this.#isBusy = false;
    if (this.#isDue) this.wake();
  }

  /**
   * Whether the first placement waits for more hosts. Hosts do not start at the same moment, and if the first
   * of them got all copies, many would have to move.
   */
  #awaitsHosts(): boolean {
    const { state, replica } = this.#deps.catalog;
    const first = state.groups.get(1);
    if (this.#checkCount >= startChecks || first?.generation !== 0) return false;
    const hosts = membersOf(replica.members.list().confState);
    return hosts.length > first.named.copies && !hosts.every((host) => this.#deps.isAlive(host));
  }

  async #changeVoters(): Promise<void> {
    const { catalog } = this.#deps;
    const { id, members } = catalog.replica;
    const { background } = innerOf(catalog.replica);
    const { confState, index } = members.list();
    const isFit = (host: NodeId): boolean =>
      this.#deps.isAlive(host) && catalog.state.drains.get(host) !== "leaving";
    const wish = voterChange(confState, id, isFit);
    const task = background?.task("change-members");
    if (wish === undefined) task?.clear();
    if (wish === undefined || this.#isChangingVoters) return;
    this.#isChangingVoters = true;
    const result = await members
      .change(wish, { ifIndex: index, isTimeoutFixed: true })
      .catch(expected);
    if (result instanceof RaftError) task?.fail(result);
    else task?.clear();
    this.#isChangingVoters = false;
  }
}
