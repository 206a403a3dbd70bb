import { expected, isMember, none } from "@quorate/core";
import {
  type BackgroundTask,
  type CallOptions,
  type Clock,
  innerOf,
  type Replica,
  type ReplicaMembers,
  Scope,
  StopSignal,
} from "@quorate/runtime";
import type { Catalog } from "../catalog/catalog.ts";
import type { GroupRecord, Move } from "../catalog/state.ts";

/** What a mover works with. */
export interface MoverDeps {
  readonly catalog: Catalog;
  readonly clock: Clock;
  readonly electionMs: number;
}

/**
 * Carries out the moves of one group while this host leads it. A *move* adds, removes or replaces one *copy*,
 * which is the group's replica on one host. The catalog, the Raft group that records all placements, only
 * says that a move is wanted. This class makes the change of members in the group itself, retries until that
 * succeeds, and then reports the outcome to the catalog. `carryOut` says why a retry or an outdated catalog
 * does no harm.
 */
export class Mover {
  readonly #members: ReplicaMembers;
  readonly #task: BackgroundTask | undefined;
  readonly #deps: MoverDeps;
  #work: { readonly key: string; readonly stop: StopSignal } | undefined;

  constructor(replica: Replica<never, unknown>, deps: MoverDeps) {
    const { members } = replica;
    this.#task = innerOf(replica).background?.task("move-copy");
    this.#members = members;
    this.#deps = deps;
  }

  /**
   * Starts on the move of `group`, once the joining copy has its log, and stops the work on any other move.
   * Pass undefined when this host no longer leads.
   */
  follow(group: GroupRecord | undefined): void {
    const move = group?.move;
    const joiner = group?.copies.find(({ node }) => node === move?.to);
    const isDue = group !== undefined && move !== undefined && joiner?.state !== "new";
    const key = isDue ? `${group.generation} ${move.isCancelled}` : undefined;
    if (key === this.#work?.key) return;
    this.#work?.stop.abort();
    this.#work = key === undefined ? undefined : { key, stop: new StopSignal() };
    if (isDue && this.#work !== undefined) void this.#persist(group, move, this.#work.stop);
  }

  async #persist({ id, generation }: GroupRecord, move: Move, signal: StopSignal): Promise<void> {
    const { catalog, clock, electionMs } = this.#deps;
    const scope = new Scope(clock, signal);
    // This may have been called from within an event of the replica.
    await new Promise<void>((resolve) => clock.defer(resolve));
    while (scope.isRunning) {
      try {
        const kind = await carryOut(this.#members, move, { signal });
        this.#task?.clear();
        void catalog.submit({ kind, group: id, generation });
        return;
      } catch (error) {
        const failure = expected(error);
        if (signal.aborted) return;
        const retryMs = electionMs / 2;
        await scope.sleep(this.#task?.fail(failure, retryMs, () => scope.isRunning) ?? retryMs);
      }
    }
  }
}

/**
 * Changes the members of a group as `move` says. Resolves with the outcome, once a majority of the group
 * knows it. The call is idempotent, and safe on a host whose catalog is behind: the copy that goes is removed
 * for good, so a move that was done cannot be undone, and one that was undone cannot be done.
 */
async function carryOut(
  members: ReplicaMembers,
  { from, to, isCancelled }: Move,
  options: CallOptions,
): Promise<"moved" | "undone"> {
  const joiner = { id: to, address: "" };
  let view = members.list();
  if (isCancelled && !view.confState.voters.includes(to)) {
    // The removal bars the id for good, but only a member can be removed, so `to` is first added as a
    // learner. `ifIndex` fails if the members have changed, since `to` might have replaced `from` meanwhile.
    if (!isMember(view.confState, to) && !view.removed.includes(to)) {
      view = await members.add({ ...joiner, as: "learner" }, { ...options, ifIndex: view.index });
    }
    await members.remove(to, { ...options, ifIndex: view.index });
    return "undone";
  }
  if (to === none) await members.remove(from, options);
  else if (from === none) await members.add(joiner, options);
  else await members.replace(from, joiner, options);
  return "moved";
}
