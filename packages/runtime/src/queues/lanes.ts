import { assert, type NodeId } from "@quorate/core";
import { LazyMap } from "../time/lazy-collections.ts";

/** What a lane needs to know of a command. */
export interface InLane {
  /** The member that has forwarded the command, or `none` if it comes from this process. */
  readonly origin: NodeId;
  /** The number of the command in the order of arrival. */
  readonly sequence: number;
  /** The length of the command plus a constant overhead. */
  readonly costBytes: number;
  /** Its place in a lane, while it waits. Only `Lanes` writes this. */
  link: Link<this> | undefined;
}

/** A command in the list of its lane. */
export interface Link<Command> {
  readonly command: Command;
  readonly lane: Lane<Command>;
  previous: Link<Command> | undefined;
  next: Link<Command> | undefined;
}

/** The waiting commands of one origin. */
interface Lane<Command> {
  first: Link<Command> | undefined;
  last: Link<Command> | undefined;
  /** The lane's virtual time: it advances by the bytes that leave the lane. The lane with the lowest goes next. */
  served: number;
}

/**
 * Fair queuing for the commands that wait for admission, so that a member with too many commands does not shut
 * out the others. Each *origin*, the member at which a command was proposed, has a FIFO queue, its *lane*. As in
 * start-time fair queuing, the next command comes from the lane that has been served the fewest bytes. A lane is
 * never reordered, since the commands of one member must be applied in their order.
 */
export class Lanes<Command extends InLane> {
  readonly #lanes = new LazyMap<NodeId, Lane<Command>>();
  #count = 0;
  #costBytes = 0;
  /** The `served` of the lane that went last. An idle lane is raised to it, and so saves up no credit. */
  #served = 0;

  get count(): number {
    return this.#count;
  }

  get costBytes(): number {
    return this.#costBytes;
  }

  /** Adds `command`. A command that a leader has sent back goes before those that arrived after it. */
  add(command: Command): void {
    assert(command.link === undefined, "a command waits in one place");
    let lane = this.#lanes.get(command.origin);
    if (lane === undefined) {
      this.#lanes.set(command.origin, (lane = { first: undefined, last: undefined, served: 0 }));
    }
    lane.served = Math.max(lane.served, this.#served);
    const link: Link<Command> = { command, lane, previous: lane.last, next: undefined };
    while (link.previous !== undefined && link.previous.command.sequence > command.sequence) {
      link.next = link.previous;
      link.previous = link.previous.previous;
    }
    if (link.previous === undefined) lane.first = link;
    else link.previous.next = link;
    if (link.next === undefined) lane.last = link;
    else link.next.previous = link;
    command.link = link;
    this.#count++;
    this.#costBytes += command.costBytes;
  }

  /** Returns whether `command` was waiting. */
  delete(command: Command): boolean {
    if (command.link === undefined) return false;
    const { lane, previous, next } = command.link;
    if (previous === undefined) lane.first = next;
    else previous.next = next;
    if (next === undefined) lane.last = previous;
    else next.previous = previous;
    command.link = undefined;
    this.#costBytes -= command.costBytes;
    if (--this.#count === 0) this.#lanes.clear();
    assert(this.#count > 0 || this.#costBytes === 0, "only commands that wait count as bytes");
    return true;
  }

  /** The command whose turn it is. It stays until it is deleted. */
  next(): Command | undefined {
    let next: Lane<Command> | undefined;
    for (const lane of this.#lanes.values()) {
      if (lane.first !== undefined && lane.served < (next?.served ?? Infinity)) next = lane;
    }
    assert((next === undefined) === (this.#count === 0), "each command that waits is in a lane");
    return next?.first?.command;
  }

  /** `command` has been admitted, and is charged to its lane. */
  onServed({ origin, costBytes }: Command): void {
    const lane = this.#lanes.get(origin);
    if (lane === undefined) return;
    this.#served = lane.served;
    lane.served += costBytes;
  }

  /** The commands of each origin, in order. Deleting one does not change these lists. */
  byOrigin(): Command[][] {
    return Array.from(this.#lanes.values(), ({ first }) => {
      const commands = [];
      for (let link = first; link !== undefined; link = link.next) commands.push(link.command);
      return commands;
    });
  }
}
