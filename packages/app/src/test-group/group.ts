import { disposable, invalid } from "@quorate/coordinate";
import { ignoreError, isError, RaftError, shownForNumber } from "@quorate/core";
import type { Warn } from "@quorate/node";
import type { TestControls } from "./api.ts";
import { Callers } from "./callers.ts";
import { Timeline } from "./clock.ts";
import { Driver } from "./driver.ts";
import { Instances } from "./instances.ts";
import { durationOf, type GroupSettings } from "./options.ts";
import type { ProcessPlan, TestProcess } from "./process.ts";

/** How long before its start time a group is made, so that it has a leader by then. */
const formingMs = 60_000;

/** What the instances of a group run. */
interface Program<Process> {
  newProcess(plan: ProcessPlan): Process;
  onStarted?(process: Process): void;
  onEnded?(instance: number): void;
  /** What takes the warnings of `instance` in place of the group, if anything. */
  ownWarnOf?(instance: number): Warn | undefined;
  onClosing?(): void;
  /** Is called with the last process of each instance, once all have been told to end. */
  onClosed?(processes: readonly Process[]): Promise<void>;
}

/** The instances of a test, their clock, and the calls that change them. */
export class Group<Process extends TestProcess> {
  readonly callers: Callers;
  /** The instances that have been started. */
  readonly instanceNumbers: number[] = [];
  readonly #program: Program<Process>;
  readonly #settings: GroupSettings;
  readonly #timeline = new Timeline();
  readonly #instances: Instances<Process>;
  readonly #driver: Driver;
  /** Changes of instances happen one after the other. */
  #changed: Promise<unknown> = Promise.resolve();
  #closing: Promise<void> | undefined;
  /** The first assertion that has failed in a job since the last `advance` ended. */
  #failedAssertion: Error | undefined;

  constructor(settings: GroupSettings, program: Program<Process>) {
    this.#program = program;
    this.#settings = settings;
    this.#timeline.wallAheadMs = settings.startMs - formingMs;
    this.#instances = new Instances(this.#timeline, settings, (instance) => this.#warnOf(instance));
    this.#driver = new Driver(this.#timeline, this.#instances, settings);
    this.callers = new Callers(this.#driver);
    this.#instances.onEnded = ({ instance }) => program.onEnded?.(instance);
  }

  /** Starts all instances, or closes the group if one of them fails to start. */
  async open(): Promise<void> {
    const { instanceCount, onTime } = this.#settings;
    for (let instance = 0; instance < instanceCount; instance++) {
      await this.#start(instance).catch(async (error: unknown) => {
        await this.#close();
        throw error;
      });
      this.instanceNumbers.push(instance);
    }
    await this.#driver.advance(formingMs);
    this.#driver.onMoved = () => onTime?.(this.#timeline.wall);
    this.#driver.onMoved();
  }

  processOf(instance: number): Process {
    return this.#instances.processOf(instance);
  }

  /** Stops the time until `work` of `process` has settled. */
  holdTime(process: TestProcess, subject: string, work: PromiseLike<unknown>): void {
    const end = this.#driver.attend({ subject, process, waitCount: 0 });
    work.then(end, end);
  }

  /** Returns what every test is given. The methods work without `this`, so they can be destructured. */
  controls(): TestControls {
    const [instances, timeline] = [this.#instances, this.#timeline];
    const change = (act: (instance: number) => unknown) => (instance: number) =>
      this.#change(instance, act);
    const close = (): Promise<void> => (this.#closing ??= this.#close());
    const group = {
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
      close,
    };
    return disposable(group, close);
  }

  async #advance(duration: number | string): Promise<void> {
    const ms = durationOf(duration);
    this.#checkOpen();
    await this.callers.waitFor(this.#driver.advance(ms));
    const failure = this.#failedAssertion;
    this.#failedAssertion = undefined;
    if (failure !== undefined) throw failure;
  }

  async #sleep(duration: number | string): Promise<void> {
    const ms = durationOf(duration);
    const { process } = this.callers;
    const clock = process?.clock ?? this.#instances.ownClock;
    const sleeping = new Promise<void>((resolve) => {
      clock.setTimer(ms, () => process?.hasEnded === true || resolve());
    });
    await this.callers.waitFor(sleeping);
  }

  async #change(instance: number, act: (instance: number) => unknown): Promise<void> {
    this.checkInstance(instance);
    const changed = this.#changed.then(() => this.#closing ?? act(instance));
    this.#changed = changed.catch(ignoreError);
    await this.callers.waitFor(changed.then(() => this.#driver.settle()));
  }

  async #restart(instance: number): Promise<void> {
    const instances = this.#instances;
    instances.setPaused(instance, false);
    const process = instances.processOf(instance);
    await process.close().finally(this.#driver.serve({ process }));
    instances.crash(instance);
    await this.#start(instance);
  }

  async #start(instance: number): Promise<void> {
    await this.#instances.start(instance, (plan) => this.#program.newProcess(plan));
    this.#program.onStarted?.(this.processOf(instance));
  }

  async #close(): Promise<void> {
    const crashAll = (): void => this.instanceNumbers.forEach((one) => this.#instances.crash(one));
    crashAll();
    this.#program.onClosing?.();
    this.#driver.onMoved = () => {};
    // A restart may be under way.
    await this.#changed;
    crashAll();
    await this.#driver.settle();
    await this.#program.onClosed?.(this.instanceNumbers.map((one) => this.processOf(one)));
  }

  /** Throws `invalid_argument` or `closed`. */
  checkInstance(instance: number): void {
    if (!this.instanceNumbers.includes(instance)) {
      const last = this.instanceNumbers.length - 1;
      throw invalid(`an instance is a number from 0 to ${last}: got ${shownForNumber(instance)}`);
    }
    this.#checkOpen();
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) throw new RaftError("closed", "the test group is closed");
  }

  #warnOf(instance: number): Warn {
    return (error, job) => {
      const own = this.#program.ownWarnOf?.(instance);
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
