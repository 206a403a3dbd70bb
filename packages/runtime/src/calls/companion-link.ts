import { type NodeId, none, RaftError } from "@quorate/core";
import { type Call, type CallResult, encodeCall, encodeFrame } from "@quorate/wire";
import type { InnerCompanion, InnerHost } from "../api/companion.ts";
import type { CallReply } from "./call.ts";
import { type CallsDeps, encodeReply } from "./calls.ts";
import type { RequestId } from "./forwarding.ts";
import { guarded } from "../time/guarded.ts";
import { LazyMap } from "../time/lazy-collections.ts";

type Linked<Query, Answer> = Omit<InnerCompanion<Query, Answer>, "isCalm">;

/** How many questions may wait for one member. */
const questionCountMax = 256;

/**
 * Carries questions between the companions of a group. They are kept apart from other calls, so that a member
 * that does not answer takes no room from those, and does not hold up a leader that is closing.
 */
export class CompanionLink<Query, Answer> {
  readonly #deps: CallsDeps;
  readonly #method: number;
  readonly #companion: Linked<Query, Answer> | undefined;
  readonly #asked = new LazyMap<NodeId, Map<RequestId, CallReply>>();
  #isRunning = false;

  /** Creates the link. The companion's questions to other members are sent as calls of `method`. */
  constructor(method: number, companion: Linked<Query, Answer> | undefined, deps: CallsDeps) {
    this.#method = method;
    this.#companion = companion;
    this.#deps = deps;
  }

  start(given: Omit<InnerHost<Query, Answer>, "node" | "ask">): void {
    this.#isRunning = true;
    this.#companion?.start({
      ...given,
      node: this.#deps.node,
      ask: (to, request, timeoutMs) =>
        new Promise((resolve, reject) => {
          this.#ask(to, request, timeoutMs, (result) => {
            if (result instanceof RaftError) reject(result);
            else resolve(result);
          });
        }),
    });
  }

  /** Ends all questions with `error`. `warn` gets what the companion throws. */
  stop(error: RaftError, warn?: (error: unknown) => void): void {
    if (!this.#isRunning) return;
    this.#isRunning = false;
    for (const peer of this.#asked.keys()) this.#giveUp(peer, error);
    guarded(this.#deps.clock, () => this.#companion?.stop(), warn)();
  }

  checkVoter(id: NodeId): RaftError | "wait" | undefined {
    if (this.#companion?.checkVoter === undefined) return undefined;
    // A node that has taken no entries may not know its leader yet, and would refuse the leader's question.
    const { progress } = this.#deps.node.status();
    const follows = progress.some((peer) => peer.id === id && peer.matchIndex > none);
    return this.#isRunning && follows ? this.#companion.checkVoter(id) : "wait";
  }

  /** A call arrived from `peer`. Returns whether it is one of these questions. A duplicate is ignored. */
  onCall(peer: NodeId, { requestId, method, payload }: Call): boolean {
    if (method !== this.#method) return false;
    if (!this.#deps.forwarding.isNew(peer, "call", requestId)) return true;
    this.#answer(payload, (result) => this.#deps.send(peer, encodeReply(requestId, result)));
    return true;
  }

  /** A `call-result` frame arrived from `peer`, possibly for another kind of call. */
  onResult(peer: NodeId, result: CallResult): void {
    const reply = this.#asked.get(peer)?.get(result.requestId);
    if (reply === undefined) return;
    if (result.ok) reply(result.result);
    // A follower of a version without companions answers `not_leader` to every method that it does not know.
    else if (result.code === "not_leader") reply(noCompanion(peer));
    else reply(new RaftError(result.code, result.message));
  }

  onDisconnected(peer: NodeId): void {
    if (!this.#asked.has(peer)) return;
    this.#giveUp(
      peer,
      new RaftError("deadline_exceeded", `the connection to node ${peer} was lost`),
    );
  }

  #giveUp(peer: NodeId, error: RaftError): void {
    for (const reply of this.#asked.get(peer)?.values() ?? []) reply(error);
  }

  #ask(to: NodeId, payload: Uint8Array, timeoutMs: number, reply: CallReply): void {
    const { node, deadlines, forwarding } = this.#deps;
    if (!this.#isRunning) throw new RaftError("closed", "the replica is closed");
    const asked = this.#asked.get(to) ?? new Map<RequestId, CallReply>();
    if (asked.size >= questionCountMax) {
      throw new RaftError("busy", `${asked.size} questions wait for node ${to}`);
    }
    const requestId = forwarding.newRequestId();
    const call = encodeCall({ requestId, method: this.#method, payload, timeoutMs });
    const expiring = {
      onDeadline: () => settle(new RaftError("deadline_exceeded", `node ${to} has not answered`)),
    };
    const key = deadlines.add(expiring, timeoutMs);
    const settle: CallReply = (result) => {
      if (!asked.delete(requestId)) return;
      if (asked.size === 0) this.#asked.delete(to);
      deadlines.remove(key);
      reply(result);
    };
    this.#asked.set(to, asked.set(requestId, settle));
    if (to === node.id) this.#answer(payload, settle);
    else if (!this.#deps.send(to, encodeFrame("call", call))) {
      settle(new RaftError("unavailable", `node ${to} is not connected`));
    }
  }

  #answer(request: Uint8Array, reply: CallReply): void {
    const { id } = this.#deps.node;
    const tell = (result: unknown): void => {
      if (!this.#isRunning) return;
      this.#deps.resume(() => {
        if (result instanceof Uint8Array || result instanceof RaftError) reply(result);
        else throw result;
      });
    };
    if (this.#companion === undefined) reply(noCompanion(id));
    else if (this.#isRunning) this.#companion.answer(request).then(tell, tell);
    else reply(new RaftError("busy", `node ${id} is starting`));
  }
}

/** The answer of a node that has no companion. */
export function noCompanion(id: NodeId): RaftError {
  return new RaftError("unknown_message", `node ${id} has no companion`);
}
