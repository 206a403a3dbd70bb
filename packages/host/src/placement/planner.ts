import { expected, membersOf, type NodeId, RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import type { GroupId } from "../api/ids.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { plan } from "./rules.ts";
import { hostsToUse, voterChange } from "./voters.ts";

/** What the planner works with. */
export interface PlannerDeps {
  readonly catalog: Catalog;
  readonly clock: Clock;
  isAlive(host: NodeId): boolean;
  isOverdue(group: GroupId): boolean;
}

/** For how many election timeouts the first groups wait for hosts that have yet to start, at most. */
const startLooks = 3;

/** Applies the rules of placement, on the host that leads the catalog's group. It works only when told to. */
export class Planner {
  readonly #deps: PlannerDeps;
  #isLeader: boolean;
  #isDue = false;
  /** How often this host has begun or ceased to lead. A plan belongs to one leadership. */
  #turn = 0;
  /** The last one in which it has caught up. */
  #currentTurn = -1;
  #isBusy = false;
  #isChangingVoters = false;
  /** For how many election timeouts it has led. */
  #lookCount = 0;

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

  /** Something has changed that the rules depend on. */
  wake(): void {
    this.#isDue = true;
    if (!this.#isLeader || this.#isBusy) return;
    this.#isBusy = true;
    const turn = this.#turn;
    this.#deps.clock.defer(() => void this.#plan(turn));
  }

  /** Tries again what may have failed. */
  onLook(): void {
    if (!this.#isLeader) return;
    this.#lookCount += 1;
    if (this.#currentTurn === this.#turn && this.#lookCount > startLooks) void this.#changeVoters();
    else this.wake();
  }

  stop(): void {
    this.#onRole(false);
  }

  #onRole(isLeader: boolean): void {
    this.#isLeader = isLeader;
    this.#isBusy = false;
    this.#turn += 1;
    this.wake();
  }

  async #plan(turn: number): Promise<void> {
    const { catalog } = this.#deps;
    const isWanted = (): boolean => turn === this.#turn;
    if (!isWanted()) return;
    // A new leader must count the moves of the last one.
    if (this.#currentTurn !== turn && (await catalog.catchUp())) this.#currentTurn = turn;
    if (!isWanted()) return;
    this.#isDue = false;
    if (this.#currentTurn === turn && !this.#awaitsHosts()) {
      void this.#changeVoters();
      const isAlive = (host: NodeId): boolean => this.#deps.isAlive(host);
      const changes = plan(catalog.state, {
        hosts: hostsToUse(catalog.replica.members.list().confState, isAlive),
        isAlive,
        isOverdue: (group) => this.#deps.isOverdue(group),
      });
      // The next plan must count these.
      await Promise.all(changes.map((change) => catalog.submit(change, isWanted)));
    }
    if (!isWanted()) return;
    this.#isBusy = false;
    if (this.#isDue) this.wake();
  }

  /** Hosts do not start at the same moment. If the first of them got all copies, many would have to move. */
  #awaitsHosts(): boolean {
    const { state, replica } = this.#deps.catalog;
    const first = state.groups.get(1);
    if (this.#lookCount >= startLooks || first?.generation !== 0) return false;
    const hosts = membersOf(replica.members.list().confState);
    return hosts.length > first.named.copies && !hosts.every((host) => this.#deps.isAlive(host));
  }

  async #changeVoters(): Promise<void> {
    const { catalog } = this.#deps;
    const { id, members, background } = catalog.replica;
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
