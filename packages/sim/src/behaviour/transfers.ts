import {
  type Entry,
  isMember,
  type LogIndex,
  type Message,
  type NodeId,
  none,
  type RaftOptions,
  type Status,
} from "@quorate/core";
import { type Observer, demand } from "../checking/checker.ts";

/**
 * Checks leadership transfers (thesis §3.10). The target must be a voter. Meanwhile the leader accepts no
 * commands; if the transfer does not succeed within an election timeout, it continues to lead. A node that is
 * asked to take over must campaign at once, and the others must not stay loyal to a leader that wants to be
 * replaced. Safety does not depend on this, but otherwise transfers fail, or commands are refused forever.
 */
export class Transfers implements Observer {
  readonly #ticksMax: number;
  /** For how many ticks each leader has been transferring leadership. */
  readonly #ticks = new Map<NodeId, number>();

  constructor({ electionTimeoutTicks = 10 }: RaftOptions) {
    this.#ticksMax = electionTimeoutTicks;
  }

  started({ id }: Status): void {
    this.#ticks.delete(id);
  }

  ticked({ id }: Status): void {
    const ticks = this.#ticks.get(id);
    if (ticks !== undefined) this.#ticks.set(id, ticks + 1);
  }

  stepped(_: Status, { id, transferTarget, voters }: Status): void {
    if (transferTarget === none) {
      this.#ticks.delete(id);
      return;
    }
    demand(voters.includes(transferTarget), `node ${id} hands over to one that cannot lead`);
    const ticks = this.#ticks.get(id);
    if (ticks === undefined) this.#ticks.set(id, 0);
    else demand(ticks < this.#ticksMax, `node ${id} hands over for ever`);
  }

  appended({ id, transferTarget }: Status, log: readonly Entry[], after: LogIndex): void {
    if (transferTarget === none) return;
    const command = log.slice(after).find(({ kind }) => kind === "command");
    demand(command === undefined, `node ${id} takes a command while it hands over`);
  }

  received(before: Status, after: Status, message: Message): void {
    const { id } = after;
    if (message.kind === "timeout-now" && message.term === before.term) {
      const { confState, appliedIndex, commitIndex } = before;
      // It may not campaign before it has applied everything that could be a configuration change.
      const may = isMember(confState, id) && !confState.learners.includes(id);
      if (!may || appliedIndex < commitIndex) return;
      demand(after.term === message.term + 1, `node ${id} is to take over, and does not campaign`);
    }
    if (message.kind !== "request-vote" || message.transfer !== true) return;
    demand(after.term >= message.term, `node ${id} ignores whom its leader wants`);
  }
}
