import { assert, messageOf, type NodeId, none, RaftError } from "@quorate/core";
import type { FileTrouble } from "../api/file-watch.ts";
import { spareVoters } from "../base/majority.ts";
import type { RoomsWith } from "../base/rooms.ts";
import { backoffMs } from "../time/backoff.ts";
import { Scope } from "../time/scope.ts";

/** What a rescue uses of its replica. */
export type RescueRooms = RoomsWith<"state" | "peers" | "snapshots" | "backups">;

/** For how many election timeouts the other voters are asked whether they can do without this node. */
const askingTimeouts = 3;
/** The pauses between the attempts to save the state. */
const pauses = { firstMs: 1000, longestMs: 16_000 };
/** Committed entries that are not applied within this many milliseconds have gone with the files. */
const applyWaitMs = 1000;
/** How long one attempt to save the state may take, in milliseconds. */
const saveMsMax = 3_600_000;
/** How long `close` waits for the state to be saved, in milliseconds. */
const closeWaitMs = 60_000;
/** An error may come from the user's code, and travels in every status. */
const reasonLengthMax = 500;

/**
 * Ends a replica whose log was deleted, without losing its state, which may be the last copy of the data.
 *
 *     withdraws ──► asks the other voters ──a majority has all that it has──► fails
 *                     ▲          │                                              ▲
 *                   pause        ▼ otherwise                                    │
 *                     └─cannot─ saves its state in a file ──────────────────────┘
 *
 * A node that has withdrawn answers nobody. So if all members lose their logs at once, the first ones may rely
 * on the others, but the last ones find no majority, and save.
 */
export class Rescue {
  trouble: FileTrouble;
  /** Resolves when the replica has ended, in whichever way. */
  readonly ended: Promise<void>;
  readonly #rooms: RescueRooms;
  readonly #scope: Scope;
  #isClosing = false;

  constructor(rooms: RescueRooms, trouble: FileTrouble) {
    this.trouble = trouble;
    this.#rooms = rooms;
    this.#scope = new Scope(rooms.clock);
    this.ended = this.#scope.within<void>(Infinity, () => () => {});
  }

  /** Withdraws the replica from its group at once, and lets it fail in the end, when `alongside` is done too. */
  async run(alongside: () => Promise<unknown>): Promise<void> {
    const { node, loop } = this.#rooms;
    const what = `the file ${this.trouble.name} of the log of node ${node.id} was deleted`;
    loop.resume(() => loop.withdraw());
    const [outcome] = await Promise.all([this.#secure(), alongside()]);
    loop.resume(() => loop.fail(new RaftError("storage_failed", `${what}. ${outcome}`)));
  }

  /** The replica is being closed, so the next attempt is the last. Resolves when there is no more to wait for. */
  async finish(): Promise<void> {
    this.#isClosing = true;
    this.#scope.wake();
    await this.#scope.within(closeWaitMs, this.ended);
  }

  stop(): void {
    this.#scope.stop();
  }

  /** Resolves once the state is safe, or is given up, with a sentence that says which. */
  async #secure(): Promise<string> {
    const { options, node } = this.#rooms;
    if (options.isWitness === true || node.commitIndex === none) return "It has no state to save";
    for (let attempt = 1; this.#scope.isRunning; attempt++) {
      const isLast = this.#isClosing;
      if (await this.#othersSuffice())
        {return "A majority of its group has the data, and runs without it";}
      try {
        return await this.#save();
      } catch (error) {
        const reason = error instanceof RaftError ? error.reason : messageOf(error);
        this.trouble = { ...this.trouble, saveFailure: reason.slice(0, reasonLengthMax) };
      }
      if (isLast) break;
      if (!this.#isClosing) await this.#scope.sleep(backoffMs(attempt, pauses));
    }
    return `It was closed before it could save its state: ${this.trouble.saveFailure ?? "no attempt has ended"}`;
  }

  /** Whether a majority of the voters answers without this node, and has all that it knows to be committed. */
  async #othersSuffice(): Promise<boolean> {
    const { options, clock, node, peers } = this.#rooms;
    const suffice = (has: (id: NodeId) => boolean): boolean =>
      spareVoters(node.confState, (id) => id !== node.id && has(id)) >= 0;
    if (!suffice(() => true)) return false;
    const since = clock.now();
    const hasAll = (id: NodeId): boolean =>
      (peers.reports.poll(id, since)?.report?.commitIndex ?? none) >= node.commitIndex;
    const endAt = since + askingTimeouts * options.electionTimeoutMs;
    while (this.#scope.isRunning && clock.now() < endAt) {
      if (suffice(hasAll)) return true;
      await this.#scope.sleep(options.tickMs);
    }
    return false;
  }

  async #save(): Promise<string> {
    const { options, node, snapshots, backups } = this.#rooms;
    assert(options.disk.saveOutside !== undefined, "only such a disk is watched");
    await this.#untilApplied();
    // Two calls of `save` must not overlap.
    await snapshots.snapshotter.stop();
    this.#scope.checkOpen();
    const saving = options.disk.saveOutside((disk) => backups.writeApplied(disk));
    const savedPath = await this.#scope.within(saveMsMax, saving);
    if (savedPath === undefined)
      {throw new RaftError("storage_failed", "the file was not written in time");}
    this.trouble = { ...this.trouble, saveFailure: undefined, savedPath };
    const { appliedIndex, commitIndex } = node;
    const lack = appliedIndex < commitIndex ? `, of ${commitIndex} committed entries,` : "";
    return `Its state up to entry ${appliedIndex}${lack} is saved in ${savedPath}`;
  }

  /** Lets the state machine apply what is committed, as far as those entries can still be read. */
  async #untilApplied(): Promise<void> {
    const { node, state } = this.#rooms;
    while (this.#scope.isRunning && node.appliedIndex < node.commitIndex) {
      const before = node.appliedIndex;
      await this.#scope.pause("the state machine", applyWaitMs);
      if (node.appliedIndex === before && state.queue.running === undefined) return;
    }
  }
}
