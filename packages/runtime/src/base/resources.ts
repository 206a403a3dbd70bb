import type { Entry } from "@quorate/core";
import type { Reserve, SnapshotStore, Wal } from "@quorate/wal";
import type { Runs } from "@quorate/wire";
import type { InnerCompanion } from "../api/companion.ts";
import type { CoreView } from "../api/core.ts";
import type { Liveness } from "../api/liveness.ts";
import type { CompleteReplicaOptions } from "../options/replica.ts";
import type { BackgroundTasks } from "../time/background.ts";
import type { LoopControl } from "./control.ts";
import type { Events } from "./events.ts";

/**
 * The options of a replica, with the additions for a member of a group that forms itself
 * (`instance`), for a copy on a host (`liveness`), and for a witness.
 */
export interface BaseOptions<Query = unknown, Answer = unknown> extends CompleteReplicaOptions<
  Query,
  Answer
> {
  readonly instance?: InnerCompanion<Query, Answer> | undefined;
  readonly liveness?: Liveness | undefined;
  readonly isWitness?: boolean | undefined;
}

/** What every room of a replica is built on. `Core` is as much of the core as that room may use. */
export interface ReplicaBase<Core = CoreView> {
  readonly options: BaseOptions;
  readonly node: Core;
  readonly log: Wal;
  readonly store: SnapshotStore;
  readonly reserve: Reserve;
  /** The encoded records of the entries that have yet to be sent or written. */
  readonly runs: Runs;
  readonly loop: LoopControl;
  readonly events: Events;
  readonly background: BackgroundTasks;
}

/**
 * The entries that were read from the disk, some of which may already be applied, or be hollow. No
 * closure may capture this, since that would keep the entries in memory.
 */
export type Entries = Iterable<Entry>;
