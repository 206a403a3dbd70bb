import { announceDefault, disposable, invalid, type Store } from "@quorate/coordinate";
import { ignoreError, isError, RaftError, shownForNumber } from "@quorate/core";
import type { Warn } from "@quorate/node";
import { shared } from "../shared.ts";
import { Callers } from "./callers.ts";
import { Timeline } from "./clock.ts";
import { Driver } from "./driver.ts";
import { Instances } from "./instances.ts";
import { lastingStore } from "./lasting-store.ts";
import { durationOf, type GroupSettings, settingsOf, type TestGroupOptions } from "./options.ts";

/**
 * Several instances of an application that run in one process, on a simulated clock.
 *
 * An `instance` argument is an index into `stores`. A duration is a number of milliseconds, or a
 * text such as `"500ms"`, `"10s"`, `"1h30m"` or `"7d"`. Methods reject with `invalid_argument` for
 * a wrong argument, and with `closed` after `close`.
 */
export interface TestGroup<Each = Store> extends AsyncDisposable {
  /**
   * The store of each instance, which stays valid across restarts. If a call cannot finish unless
   * time passes, as during an election or without a majority, the call moves the clock as far as it
   * needs, by up to an hour.
   *
   * A call that waits for a lock first gives the holder real time to release it. Calls without a
   * timeout, calls inside a job or `lead`, and calls of `raw` never move the clock.
   */
  readonly stores: readonly [Each, Each, Each, ...Each[]];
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

  /**
   * Makes `defaultStore` and `schedule` use the store of `instance`, by default 0, until the group
   * is closed. Throws `invalid_options` if there is a default store already.
   *
   * The jobs of `schedule` end when that instance ends.
   */
  useAsDefault(instance?: number): void;
  /** Ends all instances at once, as `crash` does. Safe to call again. */
  close(): Promise<void>;
}

/** How long before its start time a group is made, so that it has a leader by then. */
const formingMs = 60_000;

/**
 * Starts a group for a test. The group runs the real code without ports, files or real timers, so
 * it works beside the fake timers of any test runner, and does not keep the process alive. Rejects
 * with `invalid_options` for a wrong option.
 *
 * @example
 * ```ts
 * import { testGroup } from "quorate/testing";
 *
 * const group = await testGroup({ instances: 3 });
 * for (const store of group.stores) store.schedule("0 3 * * *", "report", () => console.log("once"));
 * await group.advance("24h");
 * await group.close();
 * ```
 */
export async function testGroup(options: TestGroupOptions = {}): Promise<TestGroup> {
  const group = new Group(settingsOf(options));
  await group.open();
  return group.facade();
}

class Group {
  readonly #settings: GroupSettings;
  readonly #timeline = new Timeline();
  readonly #instances: Instances;
  readonly #driver: Driver;
  readonly #callers: Callers;
  readonly #stores: Store[] = [];
  #default: { readonly instance: number; readonly undo: () => void } | undefined;
  /** Changes of instances happen one after the other. */
  #changed: Promise<unknown> = Promise.resolve();
  #closing: Promise<void> | undefined;
  /** The first assertion that has failed in a job since the last `advance` ended. */
  #failedAssertion: Error | undefined;

  constructor(settings: GroupSettings) {
    this.#settings = settings;
    this.#timeline.wallAheadMs = settings.startMs - formingMs;
    this.#instances = new Instances(this.#timeline, settings, (instance) => this.#warnOf(instance));
    this.#driver = new Driver(this.#timeline, this.#instances, settings);
    this.#callers = new Callers(this.#driver);
    this.#instances.onEnded = (process) => {
      if (process.instance === this.#default?.instance) forgetJobs();
    };
  }

  async open(): Promise<void> {
    const { instanceCount, onTime } = this.#settings;
    for (let instance = 0; instance < instanceCount; instance++) {
      await this.#instances.start(instance);
      this.#stores.push(lastingStore(this.#callers, () => this.#instances.processOf(instance)));
    }
    await this.#driver.advance(formingMs);
    this.#driver.onMoved = () => onTime?.(this.#timeline.wall);
    this.#driver.onMoved();
  }

  /**
   * Returns the `TestGroup` that a test is given. Its methods work without `this`, so they can be
   * destructured.
   */
  facade(): TestGroup {
    const [instances, timeline] = [this.#instances, this.#timeline];
    const change = (act: (instance: number) => unknown) => (instance: number) =>
      this.#change(instance, act);
    const close = (): Promise<void> => (this.#closing ??= this.#close());
    const group = {
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- so that stores[0] needs no check
      stores: Object.freeze([...this.#stores]) as TestGroup["stores"],
      get now() {
        return timeline.wall;
      },
      advance: (duration: number | string) => this.#advance(duration),
      sleep: (duration: number | string) => this.#sleep(duration),
      crash: change((instance) => instances.crash(instance)),
      restart: change((instance) => this.#restart(instance)),
      pause: change((instance) => instances.setPaused(instance, true)),
      resume: change((instance) => instances.setPaused(instance, false)),
      cutOff: change((instance) => instances.setCutOff(instance, true)),
      reconnect: change((instance) => instances.setCutOff(instance, false)),
      useAsDefault: (instance = 0) => {
        this.#default = { instance, undo: standIn(this.#storeOf(instance)) };
      },
      close,
    };
    return disposable(group, close);
  }

  async #advance(duration: number | string): Promise<void> {
    const ms = durationOf(duration);
    this.#checkOpen();
    await this.#callers.waitFor(this.#driver.advance(ms));
    const failure = this.#failedAssertion;
    this.#failedAssertion = undefined;
    if (failure !== undefined) throw failure;
  }

  async #sleep(duration: number | string): Promise<void> {
    const ms = durationOf(duration);
    const { process } = this.#callers;
    const clock = process?.clock ?? this.#instances.ownClock;
    const sleeping = new Promise<void>((resolve) => {
      clock.setTimer(ms, () => process?.hasEnded === true || resolve());
    });
    await this.#callers.waitFor(sleeping);
  }

  async #change(instance: number, act: (instance: number) => unknown): Promise<void> {
    this.#storeOf(instance);
    const changed = this.#changed.then(() => this.#closing ?? act(instance));
    this.#changed = changed.catch(ignoreError);
    await this.#callers.waitFor(changed.then(() => this.#driver.settle()));
  }

  async #restart(instance: number): Promise<void> {
    const instances = this.#instances;
    instances.setPaused(instance, false);
    const process = instances.processOf(instance);
    await process.store.close().finally(this.#driver.serve({ process }));
    instances.crash(instance);
    await instances.start(instance);
  }

  async #close(): Promise<void> {
    const crashAll = (): void => this.#stores.forEach((_, one) => this.#instances.crash(one));
    crashAll();
    this.#default?.undo();
    this.#default = undefined;
    this.#driver.onMoved = () => {};
    // A restart may be under way.
    await this.#changed;
    crashAll();
    await this.#driver.settle();
  }

  /** Throws `invalid_argument` or `closed`. */
  #storeOf(instance: number): Store {
    const store = typeof instance === "number" ? this.#stores[instance] : undefined;
    if (store === undefined) {
      const last = this.#stores.length - 1;
      throw invalid(`an instance is a number from 0 to ${last}: got ${shownForNumber(instance)}`);
    }
    this.#checkOpen();
    return store;
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) throw new RaftError("closed", "the test group is closed");
  }

  /** The application may have told `defaultStore` where its warnings go. */
  #warnOf(instance: number): Warn {
    return (error, job) => {
      const own = instance === this.#default?.instance ? shared.warn : undefined;
      const isTaken = own !== undefined || this.#settings.hasOnError;
      if (!isTaken && job !== undefined && isAssertion(error)) this.#failedAssertion ??= error;
      (own ?? this.#settings.warn)(error, job);
    };
  }
}

/** Vitest, Chai and `node:assert` give their errors this name, and Jest gives them this property. */
function isAssertion(error: unknown): error is Error {
  return isError(error) && (error.name === "AssertionError" || "matcherResult" in error);
}

/** Makes `store` the default store, until the returned function is called. Throws `invalid_options`. */
function standIn(store: Store): () => void {
  if (shared.standIn !== undefined || shared.opening !== undefined) {
    const remedy =
      shared.standIn === undefined
        ? "close it, or import the module that opens it only after useAsDefault"
        : "close the test group that has called useAsDefault before";
    throw new RaftError("invalid_options", `there is a default store already: ${remedy}`);
  }
  const { warn, onForming, hooks, hooksContext } = shared;
  shared.standIn = store;
  const withdraw = announceDefault(store);
  return () => {
    withdraw();
    forgetJobs();
    Object.assign(shared, { standIn: undefined, warn, onForming, hooks, hooksContext });
  };
}

/** Ends the jobs of `schedule`, so that a module that is loaded anew begins as in a new process. */
function forgetJobs(): void {
  for (const job of shared.jobs.values()) void job.stop();
}
