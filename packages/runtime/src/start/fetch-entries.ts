import { at, type Entry, type NodeId, none, RaftError, totalEntryBytes } from "@quorate/core";
import type { Damage, MissingEntries } from "@quorate/wal";
import { decodeCallResult } from "@quorate/wire";
import type { Mended } from "../api/repair.ts";
import { setLatest } from "../base/latest.ts";
import { replyTo } from "../calls/call.ts";
import { methods } from "../calls/calls.ts";
import { PeerRequests } from "../calls/peer-requests.ts";
import { Deadlines } from "../time/deadlines.ts";
import { Scope } from "../time/scope.ts";
import { decodeEntriesResponse, encodeEntriesRequest } from "./serve-entries.ts";
import type { Clock, Network, Random, Receiver } from "../api/ports.ts";

/** What a fetcher works with. */
export interface EntryFetcherDeps {
  readonly clock: Clock;
  readonly random: Random;
  send: Network["send"];
}

/** The number of nodes whose last answers are remembered. */
const answerCountMax = 32;

/** How long a member has to answer, in milliseconds. */
export const answerMs = 2_000;
/** How long to wait before asking a member again. */
const pauseMs = 500;
/** How many bytes to accept from one member for one damaged place: no batch of a log is larger. */
const fetchedBytesMax = 2 ** 30;

/**
 * Asks reachable members for entries that this node has lost, before the replica starts: one after the
 * other, until one returns entries that fit.
 */
export class EntryFetcher {
  readonly #clock: Clock;
  readonly #connected = new Set<NodeId>();
  readonly #requests: PeerRequests;
  /** Woken when a member connects, since that member may have the entries. */
  readonly #scope: Scope;
  /** The last answers of members that could not help, by member id, oldest first. */
  readonly #answers = new Map<NodeId, string>();

  /** Receives what the network delivers. Everything but answers is dropped, as if it were lost. */
  readonly receiver: Receiver = {
    onFrame: (from, frame) => {
      if (frame.type !== "call-result") return;
      try {
        this.#requests.onResult(from, decodeCallResult(frame.payload));
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        this.#requests.fail(from, error);
      }
    },
    onConnected: (peer) => {
      this.#connected.add(peer);
      this.#scope.wake();
    },
    onDisconnected: (peer) => {
      this.#connected.delete(peer);
    },
    onRemoved: () => {},
    onPeerSeen: () => {},
  };

  constructor({ clock, random, send }: EntryFetcherDeps) {
    this.#clock = clock;
    this.#scope = new Scope(clock);
    const deadlines = new Deadlines(clock, (work) => work());
    this.#requests = new PeerRequests({ clock, random, network: { send } }, deadlines);
  }

  /** What the members answered, as text for people. */
  get answers(): string {
    const texts = [...this.#answers].map(([peer, text]) => `node ${peer}: ${text}`);
    return texts.length === 0 ? "no member could be asked" : texts.join(", ");
  }

  /** Stops asking. `repair` resolves at once, with undefined if something is still missing. */
  stop(): void {
    this.#scope.stop();
  }

  /**
   * Repairs damage in one of `ways`, using the entries of another member; undefined if no member has them by
   * `deadline`.
   */
  async repair(ways: readonly Damage[], deadline: number): Promise<Mended | undefined> {
    while (!this.#isOver(deadline)) {
      // Not a copy: a member that connects while another is being asked comes next.
      for (const by of this.#connected) {
        if (this.#isOver(deadline)) break;
        for (const { place, missing, mend } of ways) {
          if (missing === undefined) continue;
          const entries = await this.#fetch(by, missing, deadline);
          if (entries === undefined) continue;
          if (await mend(entries)) return { place, lent: { ...missing, by } };
          this.#note(by, "its entries are not the ones that were here");
        }
      }
      const leftMs = deadline - this.#clock.now();
      if (leftMs > 0) await this.#scope.sleep(Math.min(pauseMs, leftMs));
    }
    return undefined;
  }

  #isOver(deadline: number): boolean {
    return !this.#scope.isRunning || this.#clock.now() >= deadline;
  }

  /** Everything in `missing`, as `peer` has it; undefined if it does not have it, or does not answer. */
  async #fetch(
    peer: NodeId,
    missing: MissingEntries,
    deadline: number,
  ): Promise<Entry[] | undefined> {
    const entries: Entry[] = [];
    let bytes = 0;
    try {
      for (let first = missing.first; first <= missing.last;) {
        const received = await this.#ask(peer, { ...missing, first }, deadline);
        bytes += totalEntryBytes(received);
        if (bytes > fetchedBytesMax) throw new RaftError("malformed", "it returned too much");
        for (const entry of received) entries.push(entry);
        first += received.length;
      }
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      this.#note(peer, error.message);
      return undefined;
    }
    return entries;
  }

  async #ask(peer: NodeId, missing: MissingEntries, deadline: number): Promise<Entry[]> {
    // A member that does not answer must leave time to ask others, which may not even be connected yet.
    const timeoutMs = Math.min(answerMs, Math.ceil((deadline - this.#clock.now()) / 2));
    if (timeoutMs <= 0) {
      throw new RaftError("unavailable", "time ran out before it had returned everything");
    }
    return askForEntries(
      { requests: this.#requests, scope: this.#scope, peer, timeoutMs },
      missing,
    );
  }

  /**
   * Remembers what `peer` answered. Only the latest are kept, since strangers may keep coming with new ids.
   */
  #note(peer: NodeId, text: string): void {
    setLatest(this.#answers, peer, text, answerCountMax);
  }
}

/** Whom to ask for entries, and how. The end of `scope` ends the wait. */
interface Asking {
  readonly requests: PeerRequests;
  readonly scope: Scope;
  readonly peer: NodeId;
  readonly timeoutMs: number;
}

/**
 * Makes one call for `missing`, and resolves with the first of those entries, at least one. Rejects with the
 * peer's error, `unavailable` or `malformed`.
 */
export async function askForEntries(
  { requests, scope, peer, timeoutMs }: Asking,
  missing: MissingEntries,
): Promise<Entry[]> {
  const call = { method: methods.entries, payload: encodeEntriesRequest(missing), timeoutMs };
  const answer = await scope.within<Uint8Array>(timeoutMs, (resolve, reject) => {
    const asker = { onAnswer: replyTo(resolve, reject), onLost: reject };
    const requestId = requests.ask(peer, call, asker);
    if (requestId === none) reject(new RaftError("unavailable", "it cannot be reached"));
    return () => requests.remove(peer, requestId);
  });
  if (answer === undefined) {
    const reason = scope.isRunning
      ? `it did not answer within ${Math.round(timeoutMs)} ms`
      : "nobody is waiting for it any longer";
    throw new RaftError("unavailable", reason);
  }
  const received = decodeEntriesResponse(answer);
  if (areConsecutive(received, missing.first, missing.last)) return received;
  throw new RaftError("malformed", "it returned entries that were not requested");
}

function areConsecutive(entries: readonly Entry[], first: number, last: number): boolean {
  return (
    entries.length > 0 &&
    entries.every(({ index }, place) => index === first + place) &&
    at(entries, entries.length - 1).index <= last
  );
}
