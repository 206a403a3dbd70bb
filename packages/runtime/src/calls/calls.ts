import { assert, expected, type NodeId, none, RaftError, withUnknownOutcome } from "@quorate/core";
import { type Call as CallFrame, forwardTimeoutMsMax } from "@quorate/wire";
import { listen } from "../options/abort-signal.ts";
import {
  abortOf,
  Call,
  type CallReply,
  expiryOf,
  type Method,
  type RemoteCaller,
  replyTo,
} from "./call.ts";
import { refusalOfTerm } from "./peer-requests.ts";
import type { Asker } from "./request-table.ts";
import type { Timer } from "../api/ports.ts";
import type { CallOptions } from "../api/replica.ts";
import { retrying, routinely } from "../time/routine.ts";
import { LazySet } from "../time/lazy-collections.ts";
import type { ComponentsWith } from "../base/components.ts";

/** How many calls may be pending; more are refused as `busy`. */
export const callCountMax = 1024;

/** The most time that a forwarded call leaves for its answer to travel, in milliseconds. */
const answerMsMax = 250;

/** The numbers of the methods, as used in the network protocol. Fragments of frames (pieces) have 126 and 127. */
export const methods = {
  changeMembers: 1,
  transferLeadership: 2,
  entries: 3,
  tellDigests: 4,
  askCompanion: 5,
  listCommands: 6,
  report: 7,
  askInstance: 8,
  askApplied: 9,
  extendCall: 10,
  abandonCall: 11,
  askWitness: 12,
} as const;

/** The codes that mean that another node, or the same one a little later, may do what was asked. */
const retryable: ReadonlySet<string> = new Set([
  "not_leader",
  "leader_not_ready",
  "transferring",
  "disk_full",
]);

/**
 * Requests of replicas to their leader, other than commands. A call works on every replica: the leader
 * performs it, and others forward it. If it is refused because there is no leader, it waits for one until
 * its deadline.
 *
 * It is forwarded at most once: after that, it is retried only if an answer says that it was refused. So a
 * method need not be idempotent, though that makes things easier for callers. Only a call that its
 * method has extended is also repeated after its leader is lost.
 */
export class Calls {
  readonly #components: ComponentsWith<"peers">;
  readonly #methods = new Map<number, Method>();
  /** The methods that every node performs, not only the leader. */
  readonly #anyones = new Set<number>();
  /** The calls that have not settled, in the order in which they came to their present places. */
  readonly #pending = new LazySet<Call>();
  #retry: Timer | undefined;
  readonly #onExpired = (call: Call): void => {
    this.#settle(call, expiryOf(call, this.#components.node.leader));
  };

  constructor(components: ComponentsWith<"peers">) {
    this.#components = components;
  }

  get count(): number {
    return this.#pending.size;
  }

  /**
   * Defines what the leader, or any node that is asked, does for calls of method `number`. Each method is
   * defined once, before any call.
   */
  define(number: number, method: Method, by: "leader" | "anyone" = "leader"): void {
    assert(!this.#methods.has(number), "a method is defined once");
    this.#methods.set(number, method);
    if (by === "anyone") this.#anyones.add(number);
  }

  /**
   * Makes a call for a user of this replica. `timeoutMs` is the default timeout; `options` may set another.
   * The payload now belongs to this object: do not change it.
   */
  submit(
    method: number,
    payload: Uint8Array,
    options: CallOptions,
    timeoutMs: number,
  ): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const refusal = this.#components.loop.refusalOf(options);
      if (refusal !== undefined) {
        reject(refusal);
        return;
      }
      const asked = { method, payload, timeoutMs: options.timeoutMs ?? timeoutMs };
      this.#components.loop.resume(() => this.#submit(asked, options, replyTo(resolve, reject)));
    });
  }

  /** A `call` frame arrived from `peer`. A duplicate is ignored. */
  onCall(peer: NodeId, frame: CallFrame): void {
    const { requestId } = frame;
    const { requests } = this.#components.peers;
    if (!requests.isNew(peer, "call", requestId)) return;
    const reply: CallReply = (result) => requests.answer(peer, requestId, result);
    const refusal = refusalOfTerm(frame.term, this.#components.node.term);
    if (refusal !== undefined) return reply(refusal);
    const call = this.#accept(frame, reply, { peer, requestId });
    if (call !== undefined) this.#dispatch(call);
  }

  /** `peer` says that a call which was forwarded to it has `timeoutMs` left. */
  onExtended(peer: NodeId, { requestId, timeoutMs, payload }: CallFrame): void {
    const { clock, peers } = this.#components;
    const call = [...this.#pending].find(
      ({ place }) =>
        place.kind === "forwarded" && place.leader === peer && place.requestId === requestId,
    );
    if (call === undefined) {
      const method = methods.abandonCall;
      peers.requests.tell(peer, { method, payload: new Uint8Array(0), timeoutMs }, requestId);
    } else this.#extend(call, clock.now() + timeoutMs + answerMsMax, new Uint8Array(payload));
  }

  /** `peer` says that it no longer waits for a call which it has forwarded. */
  onAbandoned(peer: NodeId, { requestId }: CallFrame): void {
    for (const call of this.#pending) {
      if (call.remote?.peer !== peer || call.remote.requestId !== requestId) continue;
      this.#settle(call, abortOf(call, undefined));
    }
  }

  /** Retries waiting calls: a leader may now be known, or reachable. */
  retry(): void {
    if (this.#components.node.leader === none) return;
    const now = this.#components.clock.now();
    // The list is copied, since a call that is refused again waits again.
    for (const call of [...this.#pending]) {
      if (call.place.kind !== "waiting") continue;
      // The timer for deadlines may fire late, and a call that has expired must not be started.
      if (call.deadlineAt <= now) this.#onExpired(call);
      else this.#dispatch(call);
    }
  }

  /**
   * Settles everything: with `untouched` for calls that were never handed over, and `pending` for the rest.
   */
  stop(untouched: RaftError, pending: RaftError): void {
    this.#retry?.cancel();
    for (const call of [...this.#pending]) {
      const { place } = call;
      const told = place.kind === "performed" ? place.performance?.end("stopped") : undefined;
      this.#settle(call, told ?? (place.kind === "waiting" ? untouched : pending));
    }
  }

  #submit(asked: Asked, { signal }: CallOptions, reply: CallReply): void {
    const call = this.#accept(asked, reply, undefined);
    if (call === undefined) return;
    if (signal !== undefined) {
      const unlisten = listen(signal, () =>
        this.#components.loop.resume(() => {
          if (call.place.kind !== "settled") this.#settle(call, abortOf(call, signal.reason));
        }),
      );
      if (unlisten instanceof RaftError) {
        this.#settle(call, unlisten);
        return;
      }
      call.unlisten = unlisten;
    }
    this.#dispatch(call);
  }

  #accept(asked: Asked, reply: CallReply, remote: RemoteCaller | undefined): Call | undefined {
    if (this.count >= callCountMax) {
      reply(new RaftError("busy", `${this.count} calls are pending`));
      return undefined;
    }
    const { timeoutMs } = asked;
    const deadlineAt = this.#components.clock.now() + timeoutMs;
    const call = new Call(this.#onExpired, asked, reply, remote, deadlineAt);
    call.deadlineKey = this.#components.peers.deadlines.add(call, timeoutMs);
    this.#pending.add(call);
    return call;
  }

  /** Performs or forwards a waiting call, if there is a node that can do it. */
  #dispatch(call: Call): void {
    const { role, leader, id } = this.#components.node;
    if (role === "leader" || this.#anyones.has(call.method)) this.#perform(call);
    else if (call.remote === undefined) this.#forward(call);
    else {
      this.#settle(call, new RaftError("not_leader", `node ${id} is not the leader`, { leader }));
    }
  }

  #perform(call: Call): void {
    const method = this.#methods.get(call.method);
    if (method === undefined) {
      this.#settle(call, new RaftError("unknown_message", `there is no method ${call.method}`));
      return;
    }
    const timeoutMs = Math.max(1, Math.ceil(call.deadlineAt - this.#components.clock.now()));
    const place: Call["place"] = { kind: "performed", performance: undefined };
    this.#move(call, place);
    try {
      place.performance = method(
        call.resumePayload ?? call.payload,
        timeoutMs,
        (result) => {
          if (call.place === place) this.#onOutcome(call, result);
        },
        (ms, resumePayload) => {
          if (call.place === place) this.#extend(call, call.deadlineAt + ms, resumePayload);
        },
      );
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      this.#onOutcome(call, error);
    }
  }

  /** Puts off the deadline of `call`, unless the node that has forwarded it cannot be told. */
  #extend(call: Call, deadlineAt: number, payload: Uint8Array): void {
    const { deadlines, requests } = this.#components.peers;
    call.resumePayload = payload;
    const timeoutMs = Math.min(deadlineAt - this.#components.clock.now(), forwardTimeoutMsMax);
    if (deadlineAt <= call.deadlineAt || timeoutMs <= 0) return;
    if (call.remote !== undefined) {
      const { peer, requestId } = call.remote;
      const extension = { method: methods.extendCall, payload, timeoutMs };
      if (!requests.tell(peer, extension, requestId)) return;
    }
    call.deadlineAt = deadlineAt;
    deadlines.remove(call.deadlineKey);
    call.deadlineKey = deadlines.add(call, timeoutMs);
  }

  #forward(call: Call): void {
    const { leader, term } = this.#components.node;
    const leftMs = call.deadlineAt - this.#components.clock.now();
    if (leader === none || leftMs <= 0) {
      this.#wait(call);
      return;
    }
    const { method, resumePayload: payload = call.payload } = call;
    // The leader gets slightly less time, so that its answer, which is more precise, arrives in time.
    const timeoutMs = Math.ceil(leftMs - Math.min(leftMs / 8, answerMsMax));
    const { requests } = this.#components.peers;
    const requestId = requests.newId();
    // A network may report a lost connection from within `send`. That must not settle the call before
    // its place is known, so the call enters the table only after it has been sent.
    if (!requests.tell(leader, { method, payload, timeoutMs, term }, requestId)) {
      this.#wait(call);
      return;
    }
    const lost = `the connection to leader ${leader} was lost`;
    const asker: Asker = {
      onAnswer: (answer) => this.#onOutcome(call, answer),
      onLost: () => this.#onOutcome(call, new RaftError("leadership_lost", lost)),
    };
    requests.add(leader, { requestId, method, timeoutMs }, asker);
    this.#move(call, { kind: "forwarded", leader, requestId });
  }

  /** Handles the leader's answer to `call`: it was done, it failed, or another node should do it. */
  #onOutcome(call: Call, result: Uint8Array | RaftError): void {
    const isRefused = result instanceof RaftError && mayRetry(call, result);
    if (call.remote !== undefined || !isRefused) {
      this.#settle(call, result);
      return;
    }
    if (result.code === "leadership_lost") call.interruption = result;
    call.lastRefusal = result;
    this.#wait(call);
  }

  /** Makes a call wait: for a leader, in which case `retry` is called, or for a moment. */
  #wait(call: Call): void {
    if (call.place.kind !== "waiting") this.#move(call, { kind: "waiting" });
    this.#retry ??= this.#components.loop.after(this.#components.options.retryMs, () => {
      this.#retry = undefined;
      this.retry();
    });
    routinely(this.#retry, retrying);
  }

  #settle(call: Call, result: Uint8Array | RaftError): void {
    if (call.place.kind === "settled") return;
    this.#move(call, { kind: "settled" });
    this.#components.peers.deadlines.remove(call.deadlineKey);
    call.unlisten?.();
    const isPartlyDone = result instanceof RaftError && call.interruption !== undefined;
    call.reply(isPartlyDone ? expected(withUnknownOutcome(result)) : result);
  }

  #move(call: Call, place: Call["place"]): void {
    const { place: left } = call;
    if (left.kind === "forwarded") {
      this.#components.peers.requests.remove(left.leader, left.requestId);
    }
    call.place = place;
    this.#pending.delete(call);
    if (place.kind !== "settled") this.#pending.add(call);
  }
}

/** Whether `call` is made again after this error. An extended call also waits out `change_pending`. */
function mayRetry({ resumePayload }: Call, { code }: RaftError): boolean {
  if (retryable.has(code)) return true;
  return resumePayload !== undefined && (code === "leadership_lost" || code === "change_pending");
}

/** What was asked for, and how long the caller waits, in milliseconds. */
interface Asked {
  readonly method: number;
  readonly payload: Uint8Array;
  readonly timeoutMs: number;
}
