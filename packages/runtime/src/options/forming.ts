import type { FormingEvent } from "../api/forming.ts";

/** How an instance takes part in a group that forms itself. Every option has a default. */
export interface FormingOptions {
  /**
   * How many instances must meet to found a group, from 1 to 50. The option has no effect once a
   * group exists.
   *
   * @default 3
   */
  readonly expect?: number | undefined;

  /**
   * Whether this instance may found a group.
   *
   * If this is a function, one of the founders calls it once before each founding, with the origin of the
   * new group. The function should store that origin outside the group unless another is already stored,
   * and return whether the stored origin is now this one. If it throws, or has not answered after 10
   * seconds, it is called again with the same origin.
   *
   * @default true
   */
  readonly mayFound?: boolean | ((origin: string) => boolean | Promise<boolean>) | undefined;

  /**
   * The zone in which this instance runs, such as an availability zone. Voters are spread over
   * zones first, and then over machines.
   *
   * @default all instances are in one zone
   */
  readonly zone?: string | undefined;

  /**
   * The name of the machine that this instance runs on.
   *
   * @default the host name of the operating system
   */
  readonly host?: string | undefined;

  /**
   * Whether the instance will come back with its data directory after it has stopped. If so, a
   * voter stays a voter when it leaves, unless a learner can take its place.
   *
   * @default false
   */
  readonly dataDirLasts?: boolean | undefined;

  /**
   * What to do when a majority of the voters is gone, or all instances were killed and their directories are
   * lost:
   *
   * - `stop` waits until the voters are back with their directories, or until a person runs
   *   `quorate continue`. But without a `backup` target, new instances that find no old one start empty.
   * - `auto` goes on as a new group, from the newest log or backup that is left, once the `backup` target shows
   *   that the majority has stopped. Without a target, or with `dataDirLasts`, it acts as `stop`.
   * - `continue` goes on after `lossWaitMs` even without a target, so that two groups may run at once.
   *
   * `auto` and `continue` can lose acknowledged writes. Choose `auto` before a loss, since the target records
   * the choice.
   *
   * @default "stop". Processes with `discover: "local"` always continue from their shared directory
   */
  readonly onLoss?: "stop" | "auto" | "continue" | undefined;

  /**
   * How long an instance must be without a leader before it continues as a new group, in
   * milliseconds. New instances wait as long before they restore the backup of a group that was killed.
   * The minimum is 5000, and the time must be longer than any lease.
   *
   * @default 60000
   */
  readonly lossWaitMs?: number | undefined;

  /**
   * How long a voter that shuts down waits for another instance to replace it, in milliseconds. Its last
   * backup follows, so keep this a few seconds below the platform's grace period. The minimum is 1000.
   *
   * @default 25000
   */
  readonly leaveWaitMs?: number | undefined;

  /**
   * How often the leader saves the state to the `backup` target if it has changed, in milliseconds.
   * If all instances are killed at once, the writes of about this long are lost. The minimum is 1000.
   *
   * @default 60000
   */
  readonly backupIntervalMs?: number | undefined;

  /** Called when this instance founds, joins or changes its group. Must not throw. */
  readonly onForming?: ((event: FormingEvent) => void) | undefined;
}
