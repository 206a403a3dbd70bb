import { type NodeId, none, RaftError } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import { methods } from "../calls/calls.ts";
import type { Asker } from "../calls/request-table.ts";
import { encodeSessionCommand } from "../sessions/command.ts";
import { uint48Max } from "../sessions/uint48.ts";
import { type Abilities, decodeAbilities } from "./codec.ts";
import type { CommandRegistry } from "./registry.ts";

/** The method of all questions in the table, including those that travel as forwarded commands. */
const method = methods.listCommands;

/** How long commands may wait for a peer that has just connected, in milliseconds. */
const waitMs = 2000;

/** The longest pause between two attempts to ask a peer. */
const pauseTicksMax = 64;

type UsedComponents = ComponentsWith<"peers">;

/** What a peer has said. */
export interface PeerAnswer extends Abilities {
  /** Whether it was asked only about the commands that this replica has. */
  readonly isPartial: boolean;
}

interface Peer {
  /** For how long. Late ticks count once, so a process that was blocked has not waited meanwhile. */
  ticks: number;
  /** If it cannot list its commands: whether it has each one, so far. */
  probed: Map<string, boolean> | undefined;
  answer: PeerAnswer | undefined;
}

/**
 * Finds out which commands and formats the connected peers have. Each is asked once for each connection,
 * since another version of the program is another process.
 *
 * A peer cannot list them if its program wraps the state machine, or if it runs Quorate 0.2.0. But it checks a
 * forwarded command before anything else, even whether it leads.
 * So it is sent a call of each command, in a session that does not exist, where no call is run.
 * It has format 1.
 */
export class PeerVersions {
  readonly #registry: CommandRegistry;
  readonly #components: UsedComponents;
  readonly #onAnswered: () => void;
  readonly #peers = new Map<NodeId, Peer>();

  /** `onAnswered` is called whenever the answer of a peer is complete. */
  constructor(registry: CommandRegistry, components: UsedComponents, onAnswered: () => void) {
    this.#registry = registry;
    this.#components = components;
    this.#onAnswered = onAnswered;
  }

  /** Whether a peer has yet to answer. */
  get isAsking(): boolean {
    for (const { answer } of this.#peers.values()) if (answer === undefined) return true;
    return false;
  }

  /** What `id` has said on its present connection. */
  answerOf(id: NodeId): PeerAnswer | undefined {
    return this.#peers.get(id)?.answer;
  }

  isConnected(id: NodeId): boolean {
    return this.#peers.has(id);
  }

  /** Whether `id` has connected so recently that commands may wait for it. */
  isRecent(id: NodeId): boolean {
    const peer = this.#peers.get(id);
    return peer !== undefined && peer.ticks * this.#components.options.tickMs < waitMs;
  }

  onConnected(id: NodeId): void {
    const peer: Peer = { ticks: 0, probed: undefined, answer: undefined };
    this.#peers.set(id, peer);
    this.#components.peers.requests.removeAll(id, method);
    this.#ask(id, peer);
  }

  onDisconnected(id: NodeId): void {
    this.#peers.delete(id);
  }

  /** Asks again, ever more rarely: an answer is lost while its sender has yet to connect back. */
  onTicks(): void {
    for (const [id, peer] of this.#peers) {
      const ticks = ++peer.ticks;
      if (peer.answer !== undefined) continue;
      const isOverdue = ticks % pauseTicksMax === 0;
      if (isOverdue) this.#components.peers.requests.removeAll(id, method);
      if (isOverdue || pauseTicksMax % ticks === 0) this.#ask(id, peer);
    }
  }

  /** Takes the answer to a question about the command `name`, or about all. Throws `malformed`. */
  #onAnswer(from: NodeId, peer: Peer, answer: Uint8Array | RaftError, name?: string): void {
    const code = answer instanceof RaftError ? answer.code : undefined;
    if (name !== undefined) peer.probed?.set(name, code !== "invalid_argument");
    else if (!(answer instanceof RaftError)) {
      peer.answer = { isPartial: false, ...decodeAbilities(answer) };
    } else if (peer.probed === undefined && (code === "unknown_message" || code === "not_leader")) {
      peer.probed = new Map();
      this.#ask(from, peer);
    }
    if (peer.probed?.size === this.#registry.names.size) {
      const names = [...peer.probed].filter(([, has]) => has).map(([each]) => each);
      peer.answer ??= { names: new Set(names), formatMax: 1, formatNewest: 1, isPartial: true };
    }
    if (peer.answer === undefined) return;
    this.#components.peers.requests.removeAll(from, method);
    this.#onAnswered();
  }

  #ask(id: NodeId, peer: Peer): void {
    const { requests } = this.#components.peers;
    const about = (name?: string): Asker => ({
      onAnswer: (answer) => this.#onAnswer(id, peer, answer, name),
    });
    if (peer.probed === undefined) {
      requests.ask(id, { method, payload: new Uint8Array(0), timeoutMs: waitMs }, about());
      return;
    }
    for (const name of this.#registry.names) {
      if (peer.probed.has(name)) continue;
      const place = { stamp: 0, session: uint48Max, sequence: 1, floor: 1 };
      const command = this.#registry.encodeCall(name);
      const probe = encodeSessionCommand({ kind: "command", ...place, command });
      const requestId = requests.forward(id, probe, waitMs);
      if (requestId === none) continue;
      requests.add(id, { requestId, method, timeoutMs: waitMs }, about(name));
    }
  }
}
