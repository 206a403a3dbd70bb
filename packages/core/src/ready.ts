import type { Entry } from "./entry.ts";
import type { HardState } from "./hard-state.ts";
import type { LogIndex, ReadId } from "./ids.ts";
import type { Message } from "./message.ts";
import type { Snapshot } from "./snapshot.ts";

/**
 * How a linearizable read ended. With an `index`: read the state machine once it has applied everything up
 * to there. With `none`: the read was refused, or lost with its leader; nothing was read, so try again.
 */
export interface ReadState {
  readonly readId: ReadId;
  readonly index: LogIndex;
}

/**
 * What the runtime must do next, in this order:
 *
 * 1. send `messages`: they need not wait for this node's disk. For an `install-snapshot`, the
 *    driver also transfers the state that it names, and then calls `reportSnapshot`;
 * 2. make `snapshot`, `hardState` and `entries` durable, as one write; sync it if `mustSync`;
 * 3. only then send `messagesAfterPersist`: votes, requests for them, and acknowledgements;
 * 4. restore the state machine from `snapshot`, apply `committed` to it, and take note of `reads`;
 * 5. call `advance(ready)`.
 *
 * With `holdMessages`, which is the default for the `RaftNode` of `quorate`, there is no step 3: those
 * messages come in the `messages` of a later Ready.
 *
 * Step 1 may run beside step 2 (thesis §10.2.1). Swapping 2 and 3 loses acknowledged writes.
 *
 * A runtime that lets the disk, the network and the state machine work in parallel calls
 * `accept(ready)` at once, then `persisted(ready.number)` after step 2 and `applied(index)` after
 * step 4, and may have several Readys under way. It must write them in order, and may send the
 * `messagesAfterPersist` of a Ready only once that Ready and all before it are durable.
 *
 * The driver may empty the arrays of a Ready, but must not change an entry, a hard state or a snapshot.
 */
export interface Ready {
  /** Numbers the Readys of this node, from 1. Grows by at least one each time. */
  readonly number: number;
  /** Messages to send now, each to the node that its `to` names. */
  readonly messages: readonly Message[];
  /**
   * A snapshot that replaces the whole stored log, which starts afresh after it, with `entries`.
   * Its state is durable already. Restore the state machine from it before applying anything else.
   */
  readonly snapshot: Snapshot | undefined;
  /** The hard state, if it changed since the last accepted Ready. */
  readonly hardState: HardState | undefined;
  /**
   * Entries to append to the stored log. If the stored log already has an entry at the index of the
   * first, that entry and all after it are replaced (§5.3).
   */
  readonly entries: readonly Entry[];
  /**
   * Whether step 2 needs a data sync. A new commit index alone does not, unless it commits a
   * configuration change: that is applied only once the disk records that it is committed.
   */
  readonly mustSync: boolean;
  /** Messages to send once step 2 is done. Always empty with `holdMessages`. */
  readonly messagesAfterPersist: readonly Message[];
  /** Entries to apply, in order. Each is committed, durable here, and handed out once. Includes no-ops. */
  readonly committed: readonly Entry[];
  /** Reads that were confirmed, or failed. */
  readonly reads: readonly ReadState[];
}
