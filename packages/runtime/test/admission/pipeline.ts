import { none } from "@quorate/core";
import { overheadBytes } from "../../src/admission/admission.ts";
import { CommandQueue, type Queued } from "../../src/queues/command-queue.ts";
import { CommandWindow, leaderQueueMs } from "../../src/queues/command-window.ts";
import { BatchSize } from "../../src/state/batch-size.ts";

/** What a link, a disk and a state machine take, one after the other. Rates are per second. */
export interface Costs {
  rttMs?: number;
  linkBytes?: number;
  syncMs?: number;
  diskBytes?: number;
  callMs?: number;
  commandMs?: number;
}

interface Command extends Queued {
  readonly bytes: number;
  enteredAt: number;
  arrivesAt: number;
}

/** A disk or a state machine, which takes what has queued in batches. */
class Batcher {
  readonly queued: Command[] = [];
  /** How long the latest batch took. */
  doneMs = 0;
  #running: Command[] = [];
  #endsAt = 0;
  #runningMs = 0;

  /** Returns the batch that ends `now`. */
  finish(now: number): readonly Command[] {
    if (now < this.#endsAt) return [];
    this.doneMs = this.#runningMs;
    return this.#running.splice(0);
  }

  /** Begins a batch of at most `countMax` commands, unless one is running. */
  begin(now: number, countMax: number, msOf: (batch: readonly Command[]) => number): void {
    if (this.#running.length > 0 || this.queued.length === 0) return;
    this.#running = this.queued.splice(0, countMax);
    this.#runningMs = msOf(this.#running);
    this.#endsAt = now + this.#runningMs;
  }
}

/** What became of the commands that ended during one `run`. */
export interface Tally {
  done: number;
  refused: number;
  /** The longest time in the window, and the longest time since the call. */
  delayMs: number;
  latencyMs: number;
}

const timeoutMs = 5000;

/** The queue of a leader in front of a model of a group, in steps of a millisecond. */
export class Pipeline {
  readonly costs: Costs;
  readonly #disk = new Batcher();
  readonly #machine = new Batcher();
  readonly #batchSize = new BatchSize(12.5);
  readonly #queue: CommandQueue<Command>;
  readonly #travelling: Command[] = [];
  #now = 0;
  #sequence = 0;
  #linkFreeAt = 0;
  #refusedCount = 0;

  constructor(costs: Costs) {
    this.costs = { ...costs };
    const refuse = (command: Command): boolean => {
      this.#refusedCount++;
      return this.#queue.waiting.delete(command);
    };
    this.#queue = new CommandQueue(
      new CommandWindow({ queueMs: leaderQueueMs, apply: this.#batchSize }),
      { pass: (command) => this.#admit(command), refuse },
    );
  }

  call(count: number, bytes: number): void {
    for (let made = 0; made < count; made++) {
      this.#queue.waiting.add({
        origin: none,
        sequence: ++this.#sequence,
        bytes,
        costBytes: bytes + overheadBytes,
        timeoutMs,
        deadlineAt: this.#now + timeoutMs,
        enteredAt: 0,
        arrivesAt: 0,
        link: undefined,
      });
    }
  }

  /** Lets `ms` pass, with `rate` calls of `bytes` in a second. */
  run(ms: number, rate = 0, bytes = 0): Tally {
    const tally = { done: 0, refused: 0, delayMs: 0, latencyMs: 0 };
    const queue = this.#queue;
    this.#refusedCount = 0;
    for (let step = 0; step < ms; step++, this.#now++) {
      this.call(Math.ceil(((step + 1) * rate) / 1000) - Math.ceil((step * rate) / 1000), bytes);
      const done = this.#work();
      queue.serveUpTo(done.at(-1)?.sequence ?? 0, this.#now);
      for (const { enteredAt, deadlineAt } of done) {
        tally.done++;
        tally.delayMs = Math.max(tally.delayMs, this.#now - enteredAt);
        tally.latencyMs = Math.max(tally.latencyMs, this.#now - deadlineAt + timeoutMs);
      }
      queue.release(this.#now);
      queue.update(queue.waiting.count > 0, this.#now);
    }
    return { ...tally, refused: this.#refusedCount };
  }

  #admit(command: Command): void {
    const { window, waiting } = this.#queue;
    if (
      !window.admits(command.costBytes, command.deadlineAt - this.#now, { now: () => this.#now })
    ) {
      return;
    }
    const { rttMs = 0, linkBytes = Infinity } = this.costs;
    waiting.delete(command);
    window.enter(command.costBytes, this.#now, command.sequence);
    this.#linkFreeAt = Math.max(this.#linkFreeAt, this.#now) + (1000 * command.bytes) / linkBytes;
    command.enteredAt = this.#now;
    command.arrivesAt = this.#linkFreeAt + rttMs;
    this.#travelling.push(command);
  }

  #work(): readonly Command[] {
    const { syncMs = 0, diskBytes = Infinity, callMs = 0, commandMs = 0 } = this.costs;
    const now = this.#now;
    const [disk, machine] = [this.#disk, this.#machine];
    for (const one of takeWhile(this.#travelling, ({ arrivesAt }) => arrivesAt <= now)) {
      disk.queued.push(one);
    }
    for (const one of disk.finish(now)) machine.queued.push(one);
    disk.begin(now, Infinity, (batch) => {
      return syncMs + (1000 * batch.reduce((sum, { bytes }) => sum + bytes, 0)) / diskBytes;
    });
    const done = machine.finish(now);
    if (done.length > 0) {
      this.#batchSize.onCall(done.length, machine.doneMs, false);
    }
    machine.begin(now, this.#batchSize.countMax, ({ length }) => callMs + commandMs * length);
    return done;
  }
}

function takeWhile(commands: Command[], isTaken: (command: Command) => boolean): Command[] {
  const end = commands.findIndex((command) => !isTaken(command));
  return commands.splice(0, end < 0 ? commands.length : end);
}
