import { type NodeId, none, RaftError } from "@quorate/core";
import { type Call, wholeTimeout } from "@quorate/wire";
import type { ComponentsWith } from "../base/components.ts";
import { type CallReply, replyTo } from "./call.ts";
import type { Asker } from "./request-table.ts";
import { guarded } from "../time/guarded.ts";
import type { InnerCompanion, InnerHost } from "../inner/companion.ts";

type Linked<Query, Answer> = InnerCompanion<Query, Answer, InnerHost<Query, Answer>>;

/** How many questions may wait for one member. */
const questionCountMax = 256;

/**
 * Carries questions between the companions of a group. They are kept apart from other calls, so that a member
 * that does not answer does not use up the limit on pending calls, and does not hold up a leader that is closing.
 */
export class CompanionLink<Query, Answer> {
  readonly #components: ComponentsWith<"peers">;
  readonly #method: number;
  readonly #companion: Linked<Query, Answer> | undefined;
  #isRunning = false;

  /** Creates the link. The companion's questions to other members are sent as calls of `method`. */
  constructor(
    method: number,
    companion: Linked<Query, Answer> | undefined,
    components: ComponentsWith<"peers">,
  ) {
    this.#method = method;
    this.#companion = companion;
    this.#components = components;
  }

  start(given: Omit<InnerHost<Query, Answer>, "node" | "ask">): void {
    this.#isRunning = true;
    this.#companion?.start({
      ...given,
      node: this.#components.node,
      ask: (to, request, timeoutMs) =>
        new Promise((resolve, reject) =>
          this.#ask(to, request, timeoutMs, replyTo(resolve, reject)),
        ),
    });
  }

  stop(): void {
    if (!this.#isRunning) return;
    this.#isRunning = false;
    const { clock, options } = this.#components;
    guarded(clock, () => this.#companion?.stop(), options.onFunctionError)();
  }

  checkVoter(id: NodeId): RaftError | "wait" | undefined {
    if (this.#companion?.checkVoter === undefined) return undefined;
    // A node that has taken no entries may not know its leader yet, and would refuse the leader's question.
    const { progress } = this.#components.node.status();
    const follows = progress.some((peer) => peer.id === id && peer.matchIndex > none);
    return this.#isRunning && follows ? this.#companion.checkVoter(id) : "wait";
  }

  /** A call arrived from `peer`. Returns whether it is one of these questions. A duplicate is ignored. */
  onCall(peer: NodeId, { requestId, method, payload }: Call): boolean {
    if (method !== this.#method) return false;
    const { requests } = this.#components.peers;
    if (!requests.isNew(peer, "call", requestId)) return true;
    this.#answer(payload, (result) => requests.answer(peer, requestId, result));
    return true;
  }

  #ask(to: NodeId, payload: Uint8Array, timeoutMs: number, reply: CallReply): void {
    const { requests } = this.#components.peers;
    const isOwn = to === this.#components.node.id;
    const method = this.#method;
    if (!this.#isRunning) throw new RaftError("closed", "the replica is closed");
    if (requests.countOf(to, method) >= questionCountMax) {
      throw new RaftError("busy", `${questionCountMax} questions wait for node ${to}`);
    }
    const asker: Asker = {
      onAnswer: (answer) => reply(isOwn ? answer : fromPeer(to, answer)),
      onLost: reply,
      onDeadline: () => reply(new RaftError("deadline_exceeded", `node ${to} has not answered`)),
    };
    if (isOwn) {
      const requestId = requests.newId();
      requests.add(to, { requestId, method, timeoutMs: wholeTimeout(timeoutMs) }, asker);
      this.#answer(payload, (answer) => requests.settle(to, requestId, answer));
    } else if (requests.ask(to, { method, payload, timeoutMs }, asker) === none) {
      reply(new RaftError("unavailable", `node ${to} is not connected`));
    }
  }

  #answer(request: Uint8Array, reply: CallReply): void {
    const { id } = this.#components.node;
    const tell = (result: unknown): void => {
      if (!this.#isRunning) return;
      this.#components.loop.resume(() => {
        if (result instanceof Uint8Array || result instanceof RaftError) reply(result);
        else throw result;
      });
    };
    if (this.#companion === undefined) reply(noCompanion(id));
    else if (this.#isRunning) this.#companion.answer(request).then(tell, tell);
    else reply(new RaftError("busy", `node ${id} is starting`));
  }
}

/** A follower of a version without companions answers `not_leader` to every method that it does not know. */
function fromPeer(peer: NodeId, answer: Uint8Array | RaftError): Uint8Array | RaftError {
  if (!(answer instanceof RaftError)) return answer;
  return answer.code === "not_leader"
    ? noCompanion(peer)
    : new RaftError(answer.code, answer.reason);
}

/** The answer of a node that has no companion. */
export function noCompanion(id: NodeId): RaftError {
  return new RaftError("unknown_message", `node ${id} has no companion`);
}
