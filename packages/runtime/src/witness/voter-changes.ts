import { type LogIndex, type NodeId, RaftError, type Ticks } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { GroupView } from "./group-view.ts";
import type { Offer } from "./offers.ts";
import { CommandPause } from "./pause.ts";
import { votersLacking } from "./rules.ts";

/** The voters after a change, the witness among them, and the bytes that it offers to store unless it is silent. */
export interface VoterChange {
  readonly voters: readonly NodeId[];
  readonly witness: NodeId;
  readonly offer: Offer | undefined;
}

/**
 * Guards a change of the voters after which a *witness* votes, which is a member that stores the log but has no state
 * machine. A witness may *skip* committed entries, by a snapshot without state, and can then never supply them. The
 * old voters have those entries, but the new ones might not.
 *
 * So the leader proposes the change only once every majority of the new voters includes a voter with state that has
 * the leader's whole log. The commit index would not be enough, since the old voters can commit later entries
 * together with the change. A later leader can then let the witness skip without knowing of the change.
 *
 * Under load, no follower ever has the whole log. So the leader pauses commands meanwhile, as it does for a
 * leadership transfer (thesis §3.10). Commands also wait from a joint change until the entry that ends it is
 * appended, since the old voters alone could commit them.
 */
export class VoterChanges {
  readonly #components: ComponentsWith<"network">;
  readonly #view: GroupView;
  readonly #pause: CommandPause;
  /** Whether the log may have a joint change without its end, and the last index at which that was confirmed. */
  #mayBeJoint = true;
  #jointIndex: LogIndex | undefined;

  constructor(components: ComponentsWith<"network">, view: GroupView) {
    this.#components = components;
    this.#view = view;
    this.#pause = new CommandPause(components.options.electionTimeoutTicks);
  }

  /** Whether commands wait for a change that is not proposed yet. */
  get isPaused(): boolean {
    return this.#pause.isOn;
  }

  /** Whether commands must wait: for a change to be proposed, or for the end of a joint one to be appended. */
  holdsCommands(): boolean {
    const { lastIndex } = this.#components.node;
    if (this.#mayBeJoint && this.#jointIndex !== lastIndex) {
      this.#mayBeJoint = this.#view.awaitsEndOfJoint();
      this.#jointIndex = lastIndex;
    }
    return this.#mayBeJoint || this.#pause.isOn;
  }

  /**
   * Returns why `change` must not be proposed now, or undefined if it may be. Commands are paused only if that can
   * help: enough of the new voters must be reachable, and so nearly caught up that they have `keepUpIndex`. Call this
   * at least once in each tick for as long as the change is wanted.
   */
  check(change: VoterChange, keepUpIndex: LogIndex): RaftError | undefined {
    const obstacle = this.#checkWitness(change) ?? this.#checkMembers(change, keepUpIndex);
    if (obstacle !== undefined) return new RaftError("unavailable", obstacle);
    this.#pause.request();
    const { voters, witness } = change;
    const [lacking] = votersLacking(voters, this.#components.node.lastIndex, this.#view.matches());
    const awaited = lacking ?? (this.#awaitsWitness(change) ? witness : undefined);
    if (awaited === undefined) return undefined;
    // A change that is `unavailable` can be displaced by another. Every change under load needs a pause, so it gets
    // that code only once the pause has failed.
    if (this.#pause.isOn) {
      return new RaftError(
        "leader_not_ready",
        `commands wait until node ${awaited} has the whole log`,
      );
    }
    const reason =
      `node ${awaited} did not get the whole log while commands waited for an election timeout: give it a ` +
      "faster link or disk, or write less";
    return new RaftError("unavailable", reason);
  }

  /** A change of members was appended. */
  onProposed(): void {
    this.#pause.succeed();
    this.#mayBeJoint = true;
  }

  onTicks(count: Ticks): void {
    this.#pause.onTicks(count);
  }

  /** Why no pause would let the witness get its vote. */
  #checkWitness({ witness, offer }: VoterChange): string | undefined {
    if (this.#votesAlready(witness)) return undefined;
    if (offer === undefined) return `node ${witness}, the witness, does not answer`;
    if (offer.bytes > 0) return undefined;
    return `node ${witness}, the witness, has no disk space for entries: free some`;
  }

  /** Why no pause would let enough voters with state get the whole log. */
  #checkMembers({ voters, witness }: VoterChange, keepUpIndex: LogIndex): string | undefined {
    const { id: own, lastIndex } = this.#components.node;
    const matches = this.#view.matches();
    const expectedIndexOf = (id: NodeId): LogIndex => {
      const matchIndex = matches.matchIndexOf(id);
      return matchIndex >= keepUpIndex && (id === own || this.#isPresent(id))
        ? lastIndex
        : matchIndex;
    };
    const [far] = votersLacking(voters, lastIndex, { ...matches, matchIndexOf: expectedIndexOf });
    if (far === undefined) return undefined;
    return (
      `node ${far} lacks entries that the witness, node ${witness}, may not have, so the change would ` +
      "leave them on too few machines: let that node catch up, or replace it first"
    );
  }

  /**
   * Whether the change waits until the witness has the whole log. Safety does not need that. But the witness then
   * need not skip in the joint configuration, where a skip can depend on a voter that is lost. A witness that votes
   * already must not block the change, so it is awaited only while it offers space and the pause lasts.
   */
  #awaitsWitness({ witness, offer }: VoterChange): boolean {
    if (this.#view.matches().matchIndexOf(witness) >= this.#components.node.lastIndex) return false;
    if (!this.#votesAlready(witness)) return true;
    return offer !== undefined && offer.bytes > 0 && !this.#pause.isEnding;
  }

  #votesAlready(id: NodeId): boolean {
    return this.#components.node.confState.voters.includes(id);
  }

  #isPresent(id: NodeId): boolean {
    return this.#view.isRecentlyHeard(id) && this.#components.network.contacts.isConnected(id);
  }
}
