import type { Entry } from "@quorate/core";
import type { Liveness } from "../api/liveness.ts";
import type { CompleteReplicaOptions } from "../options/replica.ts";
import type { InnerCompanion, InnerHost } from "../inner/companion.ts";

/**
 * The options of a replica, with the additions for a member of a group that forms itself
 * (`instance`), for a copy on a host (`liveness`), and for a witness.
 */
export interface BaseOptions<Query = unknown, Answer = unknown> extends CompleteReplicaOptions<
  Query,
  Answer
> {
  readonly instance?: InnerCompanion<Query, Answer, InnerHost<Query, Answer>> | undefined;
  readonly liveness?: Liveness | undefined;
  readonly isWitness?: boolean | undefined;
}

/**
 * The entries that were read from the disk, some of which may already be applied, or be hollow. No
 * closure may capture this, since that would keep the entries in memory.
 */
export type Entries = Iterable<Entry>;
