import type { NodeId } from "@quorate/core";
import { overheadBytes } from "./window.ts";
import { LazyMap } from "../time/lazy-collections.ts";

/** What a queue needs to know of a command. */
export interface Queued {
  /** The member that has forwarded the command, or `none` if a user of this replica has proposed it. */
  readonly origin: NodeId;
  /** Counts the commands of this replica, in the order in which they came. */
  readonly sequence: number;
  readonly bytes: number;
}

/** How a command waits. */
export interface Hold<Command> {
  readonly command: Command;
  /** The time that the command must have left beyond the expected delay, in milliseconds. */
  readonly marginMs: number;
  /** Whether the command frees memory, so that those before it are refused in its place. */
  readonly frees: boolean;
  hasLeft: boolean;
}

/** The held commands of one origin. */
interface Lane<Command> {
  /** Those that have left stay here until they are skipped. */
  holds: Hold<Command>[];
  start: number;
  isSorted: boolean;
  /** The lane with the lowest figure has the next turn. */
  servedBytes: number;
}

/**
 * The commands that wait outside the log. Those of one origin keep their order. The origins take turns, so
 * that a member with too many commands does not shut out the others.
 */
export class HeldCommands<Command extends Queued> {
  readonly #holds = new LazyMap<Command, Hold<Command>>();
  readonly #lanes = new LazyMap<NodeId, Lane<Command>>();
  #bytes = 0;
  /** Where a new lane begins: a lane saves up no turns while it is empty. */
  #servedBytes = 0;

  get count(): number {
    return this.#holds.size;
  }

  /** The total length of the commands. */
  get bytes(): number {
    return this.#bytes;
  }

  has(command: Command): boolean {
    return this.#holds.has(command);
  }

  /** Adds a command that is not held. One that a leader has sent back goes before those that came later. */
  add(hold: Hold<Command>): void {
    const { origin, sequence, bytes } = hold.command;
    let lane = this.#lanes.get(origin);
    if (lane === undefined) {
      lane = { holds: [], start: 0, isSorted: true, servedBytes: this.#servedBytes };
      this.#lanes.set(origin, lane);
    }
    if (sequence < (lane.holds.at(-1)?.command.sequence ?? 0)) lane.isSorted = false;
    lane.holds.push(hold);
    this.#holds.set(hold.command, hold);
    this.#bytes += bytes;
  }

  /** Returns whether `command` was held. */
  delete(command: Command): boolean {
    const hold = this.#holds.size === 0 ? undefined : this.#holds.get(command);
    if (hold === undefined) return false;
    hold.hasLeft = true;
    this.#holds.delete(command);
    this.#bytes -= command.bytes;
    if (this.#holds.size === 0) this.#lanes.clear();
    return true;
  }

  /** The command whose turn it is. It stays until it is deleted. */
  next(): Hold<Command> | undefined {
    let next: Lane<Command> | undefined;
    for (const [origin, lane] of this.#lanes) {
      if (!lane.isSorted) this.#tidy(lane);
      while (lane.holds[lane.start]?.hasLeft === true) lane.start++;
      const isEmpty = lane.start === lane.holds.length;
      if (isEmpty && lane.servedBytes <= this.#servedBytes) this.#lanes.delete(origin);
      if (!isEmpty && lane.servedBytes < (next?.servedBytes ?? Infinity)) next = lane;
    }
    return next?.holds[next.start];
  }

  /** `command` has had its turn. */
  onServed({ origin, bytes }: Command): void {
    const lane = this.#lanes.get(origin);
    if (lane === undefined) return;
    this.#servedBytes = lane.servedBytes;
    lane.servedBytes += bytes + overheadBytes;
  }

  /** The commands of each origin, in order. Deleting one does not change these lists. */
  byOrigin(): (readonly Hold<Command>[])[] {
    return Array.from(this.#lanes.values(), (lane) => this.#tidy(lane));
  }

  #tidy(lane: Lane<Command>): readonly Hold<Command>[] {
    lane.holds = lane.holds.filter(({ hasLeft }) => !hasLeft);
    if (!lane.isSorted) lane.holds.sort((a, b) => a.command.sequence - b.command.sequence);
    lane.start = 0;
    lane.isSorted = true;
    return lane.holds;
  }
}
