import { EventEmitter, once } from "node:events";
import { type Message, type NodeId, none, RaftError, RaftNode } from "quorate";
import type { SqliteStorage } from "./storage.ts";
import type { Transport } from "./transport.ts";

/** What is replicated. Its methods must be deterministic, and must not throw. */
export interface StateMachine {
  apply(command: Uint8Array): unknown;
  snapshot(): Uint8Array;
  restore(state: Uint8Array): void;
}

/** What a driver connects. */
export interface DriverOptions {
  readonly id: NodeId;
  readonly voters: readonly NodeId[];
  readonly storage: SqliteStorage;
  readonly transport: Transport;
  readonly machine: StateMachine;
  /** After how many entries the driver takes a snapshot. */
  readonly snapshotEvery: number;
}

const tickMs = 50;
/** How long a call waits for its outcome, and how long a snapshot may take to arrive. */
const timeoutMs = 2000;

/**
 * Runs a `RaftNode`. An error of the disk or of the state machine is not caught, and ends the process: a
 * node must not go on after it has done only a part of a Ready.
 */
export class Driver {
  readonly #options: DriverOptions;
  readonly #node: RaftNode;
  /** Tells waiting calls what has become of their entries and reads. */
  readonly #events = new EventEmitter().setMaxListeners(0);
  readonly #snapshotTimers = new Map<NodeId, NodeJS.Timeout>();
  #isScheduled = false;
  #ledTerm = 0;

  constructor(options: DriverOptions) {
    const { id, voters, storage, machine } = options;
    const stored = storage.load(id, voters);
    if (stored.snapshot !== undefined) machine.restore(storage.stateOf(stored.snapshot));
    this.#options = options;
    this.#node = new RaftNode(id, voters, { storage: stored });
    setInterval(() => {
      this.#node.tick();
      this.#schedule();
    }, tickMs);
  }

  /** Resolves with the result of `command`. Rejects with a `RaftError`, whose `outcome` may be unknown. */
  async propose(command: Uint8Array): Promise<unknown> {
    const index = this.#node.propose(command);
    const { term } = this.#node;
    this.#schedule();
    const [appliedTerm, result] = await this.#next(
      `entry ${index}`,
      AbortSignal.timeout(timeoutMs),
    );
    if (appliedTerm !== term) throw this.#notLeader("another leader has replaced the entry");
    return result;
  }

  /** Resolves once the state machine has every write that was acknowledged before this call. */
  async catchUp(): Promise<void> {
    const readId = this.#node.readIndex();
    this.#schedule();
    const deadline = AbortSignal.timeout(timeoutMs);
    const [index] = await this.#next(`read ${readId}`, deadline);
    if (index === none) throw this.#notLeader("no leader has confirmed the read");
    while (this.#node.appliedIndex < Number(index)) await this.#next("advance", deadline);
  }

  /** Takes a message from a peer. */
  receive(message: Message): void {
    if (message.kind === "install-snapshot" && message.to === this.#node.id) {
      if (message.data === undefined) return;
      this.#options.storage.saveState(message.snapshot, message.data);
    }
    try {
      this.#node.step(message);
    } catch (error) {
      if (!(error instanceof RaftError) || error.code === "log_lost" || error.code === "diverged") {
        throw error;
      }
      console.warn(`A message from node ${message.from} was refused: ${error.message}`);
    }
    this.#schedule();
  }

  /** All that arrives in one turn of the event loop shares one Ready, and so one sync. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      while (this.#node.hasReady) this.#handleReady();
      this.#compactIfDue();
      const { id, role, term } = this.#node;
      if (role !== "leader" || term === this.#ledTerm) return;
      this.#ledTerm = term;
      console.log(`Node ${id} leads in term ${term}.`);
    });
  }

  #handleReady(): void {
    const { storage, machine } = this.#options;
    const ready = this.#node.ready();
    const dropped = ready.messages.filter((message) => !this.#send(message));
    storage.save(ready);
    if (ready.snapshot !== undefined) machine.restore(storage.stateOf(ready.snapshot));
    for (const { kind, data, index, term } of ready.committed) {
      const result = kind === "command" ? machine.apply(data) : undefined;
      this.#events.emit(`entry ${index}`, term, result);
    }
    for (const { readId, index } of ready.reads) this.#events.emit(`read ${readId}`, index);
    this.#node.advance(ready);
    this.#events.emit("advance");
    for (const { to } of dropped) this.#node.reportUnreachable(to);
  }

  #send(message: Message): boolean {
    const { storage, transport } = this.#options;
    if (message.kind !== "install-snapshot") return transport.send(message);
    // Without this report, one lost snapshot strands the follower. If it has answered, the report is ignored.
    const giveUp = (): void => this.#node.reportSnapshot(message.to, false);
    clearTimeout(this.#snapshotTimers.get(message.to));
    this.#snapshotTimers.set(message.to, setTimeout(giveUp, timeoutMs));
    return transport.send({ ...message, data: storage.stateOf(message.snapshot) });
  }

  #compactIfDue(): void {
    const { storage, machine, snapshotEvery } = this.#options;
    if (this.#node.appliedIndex < (this.#node.snapshot?.index ?? 0) + snapshotEvery) return;
    const snapshot = this.#node.snapshotPoint();
    storage.saveState(snapshot, machine.snapshot());
    this.#node.compact(snapshot, storage.compact(snapshot));
  }

  #next(event: string, signal: AbortSignal): Promise<unknown[]> {
    return once(this.#events, event, { signal }).catch(() => {
      throw new RaftError("deadline_exceeded", `the outcome is unknown after ${timeoutMs} ms`, {
        outcome: "unknown",
      });
    });
  }

  #notLeader(reason: string): RaftError {
    return new RaftError("not_leader", reason, { leader: this.#node.leader });
  }
}
