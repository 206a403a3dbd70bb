import type { Replica, ReplicaOptions } from "@quorate/runtime";
import type { SkewedClock } from "../ports/skewed-clock.ts";
import type { TimedDisk } from "../ports/timed-disk.ts";
import type { Life } from "../ports/timeline.ts";

/** A process, whatever it runs. */
export interface Running {
  readonly life: Life;
  readonly clock: SkewedClock;
  /** Whether its disk has reported an error: a start, a snapshot or a mark may then fail. */
  diskFailed: boolean;
  /** Whether an error has left a log in doubt. No other error of the disk may stop a replica. */
  isLogInDoubt?: true;
}

/** One run of a node. */
export interface Process<Query, Answer> extends Running {
  readonly disk: TimedDisk;
  /** Whether its replica was told to close. That takes as long as its disk does. */
  isClosing?: true;
  replica: Replica<Query, Answer> | undefined;
}

/** What a process gives its replica to run. */
export type Program<Query, Answer> = Pick<
  ReplicaOptions<Query, Answer>,
  "stateMachine" | "companion"
>;
