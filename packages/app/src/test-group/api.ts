import type { Store } from "@quorate/coordinate";
import type { NewStateMachine, Replica, StateMachineMaker } from "@quorate/runtime";

/**
 * Several instances of an application that run in one process, on a simulated clock.
 *
 * An `instance` argument is an index into `stores` or `replicas`. A duration is a number of milliseconds, or a
 * text such as `"500ms"`, `"10s"`, `"1h30m"` or `"7d"`. Methods reject with `invalid_argument` for
 * a wrong argument, and with `closed` after `close`.
 */
export interface TestControls extends AsyncDisposable {
  /** The time on the group's clock, in milliseconds since 1970. */
  readonly now: number;

  /**
   * Moves the clock forward by `duration`. Resolves when everything that was due has happened, and
   * the work of jobs has ended.
   *
   * What is due at the very end happens too, so `advance(0)` waits for a run that `runJob` has
   * requested.
   *
   * Rejects with the error of an assertion that has failed in a job, unless an `onError` took that error.
   */
  advance(duration: number | string): Promise<void>;
  /**
   * Resolves when the clock has moved by `duration`, but does not move the clock itself. Use it to
   * simulate work that takes time.
   *
   * Within the work of a job, a lock or a leader, the sleep pauses while its instance is paused,
   * and never resolves once that instance has ended.
   *
   * The same holds within the function of `update`. Anywhere else, even after a call of `lock`,
   * the sleep ends on time whatever happens to the instance.
   */
  sleep(duration: number | string): Promise<void>;

  /**
   * Ends an instance without notifying the others, so its locks stay held until their leases
   * expire. The signals of the instance abort, and its calls reject with `closed`.
   */
  crash(instance: number): Promise<void>;
  /**
   * Starts an instance again with its data, but without its jobs, locks and watches. If the
   * instance is still running, its store is closed first, as in a deploy.
   *
   * The instance's store in `stores`, and its views, remain usable.
   */
  restart(instance: number): Promise<void>;
  /**
   * Freezes an instance, as a blocked event loop would: none of its timers fire, and it answers
   * nobody.
   *
   * A call that the test makes on it rejects with `unavailable`, and may still take effect after
   * `resume`.
   */
  pause(instance: number): Promise<void>;
  /** Lets an instance continue that `pause` has frozen. */
  resume(instance: number): Promise<void>;
  /**
   * Disconnects an instance from all others until `reconnect`, even if it restarts. The instance
   * keeps running.
   */
  cutOff(instance: number): Promise<void>;
  /** Connects an instance again that `cutOff` has disconnected. */
  reconnect(instance: number): Promise<void>;

  /** Ends all instances at once, as `crash` does. Safe to call again. */
  close(): Promise<void>;
}

/** A test group whose instances have stores. */
export interface TestGroup<Each = Store> extends TestControls {
  /**
   * The store of each instance, which stays valid across restarts. If a call cannot finish unless
   * time passes, as during an election or without a majority, the call moves the clock as far as it
   * needs, by up to an hour.
   *
   * A call that waits for a lock first gives the holder real time to release it. Calls without a
   * timeout, calls inside a job or `lead`, and calls of `raw` never move the clock.
   */
  readonly stores: readonly [Each, Each, Each, ...Each[]];
  /**
   * Makes `defaultStore` and `schedule` use the store of `instance`, by default 0, until the group
   * is closed. Throws `invalid_options` if there is a default store already.
   *
   * The jobs of `schedule` end when that instance ends.
   */
  useAsDefault(instance?: number): void;
}

/** What makes the state machine of each instance: the result of `replicated`, or a function. */
export type TestMachine<Query, Answer> =
  | StateMachineMaker<Query, Answer>
  | NewStateMachine<Query, Answer>;

/** A test group whose instances have replicas of your own state machine. */
export interface ReplicaTestGroup<Query, Answer> extends TestControls {
  /**
   * The replica of each instance, which stays valid across restarts. Its id is its index plus one. A call that
   * cannot finish unless time passes moves the clock as far as it needs, and then ends as it would in production.
   * Waiting for a later answer of a live query moves no time.
   */
  readonly replicas: readonly [
    Replica<Query, Answer>,
    Replica<Query, Answer>,
    Replica<Query, Answer>,
    ...Replica<Query, Answer>[],
  ];
  /**
   * Starts an instance again with its data, but without its listeners, sessions and live queries. With a
   * `stateMachine`, it runs that version from then on, as in a rolling deploy.
   */
  restart(
    instance: number,
    options?: { readonly stateMachine: TestMachine<Query, Answer> },
  ): Promise<void>;
}
