import { Window, type WindowTimes } from "../src/admission/window.ts";
import type { ApplyCalls } from "../src/state/pace.ts";

/** What a link, a disk and a state machine take, one after the other. Rates are per second. */
export interface Costs {
  rttMs?: number;
  linkBytes?: number;
  syncMs?: number;
  diskBytes?: number;
  callMs?: number;
  commandMs?: number;
}

interface Command {
  readonly position: number;
  readonly bytes: number;
  readonly calledAt: number;
  enteredAt: number;
  arrivesAt: number;
}

/** A disk or a state machine, which takes all that has queued as one batch. */
class Batcher {
  readonly queued: Command[] = [];
  #running: Command[] = [];
  #endsAt = 0;
  #runningMs = 0;
  #calls: ApplyCalls = { count: 0, commandCount: 0, ms: 0 };

  takeCalls(): ApplyCalls {
    const calls = this.#calls;
    this.#calls = { count: 0, commandCount: 0, ms: 0 };
    return calls;
  }

  /** Returns the batch that ends `now`. */
  step(now: number, msOf: (batch: readonly Command[]) => number): readonly Command[] {
    if (now < this.#endsAt) return [];
    const done = this.#running;
    this.#calls.count += Math.sign(done.length);
    this.#calls.commandCount += done.length;
    this.#calls.ms += this.#runningMs;
    this.#running = this.queued.splice(0);
    this.#runningMs = this.#running.length === 0 ? 0 : msOf(this.#running);
    this.#endsAt = now + this.#runningMs;
    return done;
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

/** A `Window` in front of a model of a group, in steps of a millisecond. */
export class Pipeline {
  readonly costs: Costs;
  readonly #disk = new Batcher();
  readonly #machine = new Batcher();
  readonly #window: Window;
  readonly #waiting: Command[] = [];
  readonly #travelling: Command[] = [];
  #now = 0;
  #position = 0;
  #linkFreeAt = 0;
  #calmAt = 0;

  constructor(costs: Costs, times: WindowTimes) {
    this.costs = { ...costs };
    this.#window = new Window({ now: () => this.#now }, times, () => this.#machine.takeCalls());
  }

  call(count: number, bytes: number): void {
    for (let made = 0; made < count; made++) {
      const position = ++this.#position;
      this.#waiting.push({ position, bytes, calledAt: this.#now, enteredAt: 0, arrivesAt: 0 });
    }
  }

  /** Lets `ms` pass, with `rate` calls of `bytes` in a second. */
  run(ms: number, rate = 0, bytes = 0): Tally {
    const tally = { done: 0, refused: 0, delayMs: 0, latencyMs: 0 };
    for (let step = 0; step < ms; step++, this.#now++) {
      this.call(Math.ceil(((step + 1) * rate) / 1000) - Math.ceil((step * rate) / 1000), bytes);
      for (const { position, enteredAt, calledAt } of this.#work()) {
        this.#window.onDone(position, this.#now - this.#calmAt > 1500);
        tally.done++;
        tally.delayMs = Math.max(tally.delayMs, this.#now - enteredAt);
        tally.latencyMs = Math.max(tally.latencyMs, this.#now - calledAt);
      }
      const calledAtMin = this.#now - (timeoutMs - 1000 - this.#window.delayMs);
      tally.refused += takeWhile(this.#waiting, ({ calledAt }) => calledAt < calledAtMin).length;
      takeWhile(this.#waiting, (command) => this.#admit(command));
      if (this.#waiting.length === 0) this.#calmAt = this.#now;
      this.#window.endBatch();
    }
    return tally;
  }

  #admit(command: Command): boolean {
    const leftMs = command.calledAt + timeoutMs - this.#now;
    if (this.#window.isOverdue || !this.#window.hasRoom(command.bytes, leftMs)) return false;
    const { rttMs = 0, linkBytes = Infinity } = this.costs;
    this.#window.add(command.position, command.bytes);
    this.#linkFreeAt = Math.max(this.#linkFreeAt, this.#now) + (1000 * command.bytes) / linkBytes;
    command.enteredAt = this.#now;
    command.arrivesAt = this.#linkFreeAt + rttMs;
    this.#travelling.push(command);
    return true;
  }

  #work(): readonly Command[] {
    const { syncMs = 0, diskBytes = Infinity, callMs = 0, commandMs = 0 } = this.costs;
    const now = this.#now;
    this.#disk.queued.push(...takeWhile(this.#travelling, ({ arrivesAt }) => arrivesAt <= now));
    const writeMs = (batch: readonly Command[]): number =>
      syncMs + (1000 * batch.reduce((sum, { bytes }) => sum + bytes, 0)) / diskBytes;
    this.#machine.queued.push(...this.#disk.step(now, writeMs));
    return this.#machine.step(now, ({ length }) => callMs + commandMs * length);
  }
}

function takeWhile(commands: Command[], isTaken: (command: Command) => boolean): Command[] {
  const end = commands.findIndex((command) => !isTaken(command));
  return commands.splice(0, end < 0 ? commands.length : end);
}
