import {
  expected,
  isSafe,
  membersOf,
  type NodeId,
  quorum,
  RaftError,
  shownForNumber,
} from "@quorate/core";
import type { CallOptions, MembersView, MemberWish, NewMember, Scope } from "@quorate/runtime";
import type { HostMembers } from "../api/host.ts";
import { hostIdMax, hostOf } from "../api/ids.ts";
import { groupsInUse } from "../catalog/retirement.ts";
import { copyOn, type GroupRecord, nameOf } from "../catalog/state.ts";
import { groupsNamed } from "../observe/words.ts";
import { voterCountMax } from "../placement/voters.ts";
import { errorOfCall } from "../routing/errors.ts";
import { catchUp, newCall, runCall, submit, untilHolds } from "../catalog/call.ts";
import { Drains, type DrainsDeps } from "./drains.ts";

/** The codes after which a change of the catalog's members is simply asked for again. */
const passing: ReadonlySet<string> = new Set([
  "change_pending",
  "leadership_lost",
  "invalid_change",
]);

/** For how many default timeouts a call waits while copies move: an hour, as a group waits for a restore. */
const timeoutCountMax = 60;

/** Adds, drains and removes hosts. The planner does what follows from that. */
export class Members implements HostMembers {
  readonly #deps: DrainsDeps;
  readonly #drains: Drains;

  constructor(deps: DrainsDeps) {
    this.#deps = deps;
    this.#drains = new Drains(deps);
  }

  add(host: Pick<NewMember, "id" | "address">, options: CallOptions = {}): Promise<void> {
    return runCall(this.#deps, options, async (call) => {
      const id = checkedId(host?.id);
      await catchUp(call, this.#deps);
      await this.#change(call, ({ confState: { voters } }) => {
        const as = voters.includes(id) || voters.length < voterCountMax ? "voter" : "learner";
        return { kind: "add", id, address: host.address, as };
      });
      // So that the status here has it.
      await catchUp(call, this.#deps);
      if (this.#deps.catalog.state.drains.has(id)) {
        await submit(call, this.#deps.catalog, { kind: "drain", host: id, drain: undefined });
      }
    });
  }

  drain(id: NodeId, options: CallOptions = {}): Promise<void> {
    return runCall(this.#deps, options, async (call) => {
      if (!(await this.#isMember(call, id))) return;
      await this.#drains.mark(call, id, "drained");
      await this.#untilEmpty(call, id, options);
    });
  }

  remove(id: NodeId, options: CallOptions = {}): Promise<void> {
    return runCall(this.#deps, options, async (call) => {
      if (!(await this.#isMember(call, id))) return;
      await this.#drains.mark(call, id, "leaving");
      const rest = await this.#untilEmpty(call, id, options);
      try {
        await this.#change(rest, () => ({ kind: "remove", id }));
      } catch (error) {
        call.mayHaveApplied ||= rest.mayHaveApplied;
        // A host that removes itself may end before it has the answer.
        const { replica } = this.#deps.catalog;
        if (id !== replica.id || replica.status().state !== "removed") throw error;
      }
    });
  }

  /** Whether `id` is a host, rather than one that was removed. Rejects if it never was one. */
  async #isMember(call: Scope, id: NodeId): Promise<boolean> {
    checkedId(id);
    await catchUp(call, this.#deps);
    const { confState, removed } = this.#deps.catalog.replica.members.list();
    if (removed.includes(id)) return false;
    if (membersOf(confState).includes(id)) return true;
    throw new RaftError("invalid_change", `there is no host ${id}`);
  }

  /**
   * Waits until host `id` has no copy, and returns the scope for the rest of the call. A move includes a
   * restore, which other hosts cannot observe. So the default timeout begins again while copies move.
   */
  async #untilEmpty(call: Scope, id: NodeId, options: CallOptions): Promise<Scope> {
    const { catalog } = this.#deps;
    const isCalledOff = (): boolean => !catalog.state.drains.has(id);
    const what = (): string =>
      `host ${id} to give away its copy of ${groupsNamed(this.#heldBy(id).map(nameOf))}. ` +
      "The moves continue, if a group has a majority and another host can take the copy: ask again, " +
      "or see explain() or quorate status. A group that has lost its majority for good can only be removed";
    let scope = call;
    for (let count = 1; ; count++) {
      const heldCount = this.#heldBy(id).length;
      try {
        await untilHolds(
          scope,
          catalog,
          () => isCalledOff() || this.#heldBy(id).length === 0,
          what,
        );
        break;
      } catch (error) {
        const mayRenew =
          options.timeoutMs === undefined && scope.isRunning && count < timeoutCountMax;
        if (!mayRenew || !(this.#heldBy(id).length < heldCount || this.#isMovingFrom(id))) {
          throw error;
        }
        scope = newCall(this.#deps, options);
        scope.mayHaveApplied = call.mayHaveApplied;
      }
    }
    if (isCalledOff()) throw new RaftError("configuration_changed", `host ${id} was added again`);
    return scope;
  }

  #heldBy(id: NodeId): GroupRecord[] {
    return groupsInUse(this.#deps.catalog.state).filter((group) => copyOn(group, id) !== undefined);
  }

  /** Whether a group of host `id` has a move whose new copy runs, as does a majority of its voters. */
  #isMovingFrom(id: NodeId): boolean {
    return this.#heldBy(id).some(({ move, copies }) => {
      if (move === undefined || move.isCancelled) return false;
      const running = copies.filter(
        ({ node, state }) => state === "ready" && this.#deps.links.isAlive(hostOf(node)),
      );
      return (
        running.some(({ node }) => node === move.to) && running.length > quorum(copies.length - 1)
      );
    });
  }

  async #change(call: Scope, wishFor: (view: MembersView) => MemberWish): Promise<void> {
    const { catalog, electionMs } = this.#deps;
    const { members } = catalog.replica;
    for (;;) {
      const before = members.list();
      const wish = wishFor(before);
      try {
        await members.change(wish, call.left);
        call.mayHaveApplied = true;
        return;
      } catch (error) {
        const { code, reason, outcome } = expected(error);
        if (outcome === "unknown") call.mayHaveApplied = true;
        // The planner promotes a host that is alive, which displaces an `add` that has not heard it yet.
        const mayCatchUp = code === "catch_up_failed" && call.left.timeoutMs > electionMs;
        if (!passing.has(code) && !mayCatchUp) throw errorOfCall(error);
        await catchUp(call, this.#deps);
        // A host is added as a learner first, and stays one if it is refused as a voter.
        const hasJoined =
          wish.kind === "add" && !isIn(before, wish.id) && isIn(members.list(), wish.id);
        if (hasJoined) call.mayHaveApplied = true;
        // The planner may have promoted the host meanwhile.
        const isSame = JSON.stringify(wish) === JSON.stringify(wishFor(members.list()));
        if (code === "invalid_change" && isSame) throw errorOfCall(error);
        await call.pause(`its turn: ${reason}`, electionMs / 10);
      }
    }
  }
}

function isIn({ confState }: MembersView, id: NodeId): boolean {
  return membersOf(confState).includes(id);
}

function checkedId(id: NodeId): NodeId {
  if (isSafe(id) && id >= 1 && id <= hostIdMax) return id;
  const message = `the id of a host must be an integer from 1 to ${hostIdMax}: got ${shownForNumber(id)}`;
  throw new RaftError("invalid_argument", message);
}
