import type { Store } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { Draw } from "../../../src/engine/draw.ts";
import type { JobPlan } from "./plan.ts";
import { usPerMs } from "../../../src/whole/ports/timeline.ts";
import { outcomeOf } from "../../../src/whole/store/clients/client.ts";
import type { SlotChecker } from "./checkers/slots.ts";
import { wallStartMs } from "./ports/machine.ts";
import type { Platform } from "./platform.ts";

/** A longer run that was asked for would make slots late, as `overlap` says it should. */
const runMsMax = 1000;

/** Runs, pauses and resumes one job during all episodes, each time through any process. */
export class JobOperator {
  readonly #world: Platform;
  readonly #job: JobPlan;
  readonly #checker: SlotChecker;
  readonly #draw: Draw;
  #isRetiring = false;
  /** Whether it has stopped, and left the job running. */
  isRetired = false;

  constructor(world: Platform, job: JobPlan, checker: SlotChecker) {
    this.#world = world;
    this.#job = job;
    this.#checker = checker;
    this.#draw = new Draw(world.plan.seed + job.periodMs, 42);
    this.#work().catch((error: unknown) => world.broken(error));
  }

  retire(): void {
    this.#isRetiring = true;
  }

  async #work(): Promise<void> {
    const { controls } = this.#checker;
    const { name } = this.#job;
    const draw = this.#draw;
    while (!this.#isRetiring) {
      await this.#run();
      if (!draw.chance(400)) continue;
      if (isDone(await this.#call("pauses", (store) => store.pauseJob(name)))) {
        this.#world.count("job-paused");
        controls.paused();
      }
      await this.#sleep(draw.pick([1, 3000, 20_000]));
      await this.#run();
      controls.resuming();
      while (!isDone(await this.#call("resumes", (store) => store.resumeJob(name)))) {
        await this.#sleep(500);
      }
    }
    // A pause with an unknown outcome may have arrived since.
    await this.#call("resumes", (store) => store.resumeJob(name));
    this.isRetired = true;
  }

  async #run(): Promise<void> {
    await this.#sleep(this.#draw.between(4000, 9000));
    if (this.#job.runMs > runMsMax) return;
    const tell = this.#checker.controls.asking();
    const outcome = await this.#call("runs", (store) => store.runJob(this.#job.name));
    if (typeof outcome === "number") {
      this.#world.count("job-requested");
      tell(outcome - wallStartMs);
    } else if (outcome?.outcome === "not-applied") tell("not-applied");
  }

  /** Undefined if no process runs, or the one that was chosen ends. */
  async #call<T>(
    verb: string,
    call: (store: Store) => Promise<T>,
  ): Promise<T | RaftError | undefined> {
    const up = this.#world.running.filter(
      ({ application, loops }) => application && !loops.application.life.isPaused,
    );
    if (up.length === 0) return undefined;
    const { application, endings, name } = this.#draw.pick(up);
    this.#world.tell(() => `${name} ${verb} ${this.#job.name}`);
    const ended = new Promise<undefined>((end) => void endings.add(() => end(undefined)));
    return Promise.race([ended, application && outcomeOf(call(application.store))]);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#world.timeline.add(ms * usPerMs, "world", resolve));
  }
}

function isDone(outcome: unknown): boolean {
  return outcome !== undefined && !(outcome instanceof RaftError);
}
