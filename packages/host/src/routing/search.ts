import { hasCode, messageOf, type NodeId, none, RaftError } from "@quorate/core";
import {
  backoffMs,
  type CallOptions,
  type Clock,
  type Deadlines,
  listen,
  retrying,
  Scope,
} from "@quorate/runtime";
import type { Requests } from "../api/ports.ts";
import { decodeReply, type Reply } from "./codec.ts";
import { type Copy, type Route, withoutEnd } from "./route.ts";

/** The longest pause between two passes over the hosts, in milliseconds. */
const pauseMsMax = 250;
/** How often a call that may overlap checks on the host that has it, in milliseconds. */
const checkMs = 250;

/** A call that any copy can take. */
export interface GroupCall<Result> {
  /** Whether it must not be made again once a copy may have taken it. */
  readonly hasEffect: boolean;
  /** Whether several hosts may work on it at once, so that it need not wait for a silent one. */
  readonly mayOverlap?: boolean;
  here(copy: Copy, options: CallOptions): Promise<Result>;
  /** What another host is asked. */
  request(): Uint8Array;
  resultOf(reply: Reply): Result;
}

/** What the searches of one group work with. */
export interface SearchDeps {
  readonly id: NodeId;
  readonly route: Route;
  readonly requests: Requests;
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  readonly retryMs: number;
  /** Where this host begins among the others, so that not all ask the same one. */
  readonly offset: number;
}

/**
 * Takes one call from host to host, until a copy takes it or its time is over.
 *
 * A host without a voting copy or a leader refuses at once, so no call waits on the wrong side of a
 * partition. One that takes a call gives up a little before the caller would, so that "not-applied" arrives
 * in time. A command is sent again only after a refusal. A read also goes to the next host once the one
 * that has it is no longer alive, or has used half of the time, and the first answer counts.
 */
export class Search<Result> {
  readonly result: Promise<Result>;
  readonly #deps: SearchDeps;
  readonly #call: GroupCall<Result>;
  readonly #signal: CallOptions["signal"];
  readonly #endMs: number;
  /** Why each host that was asked did not take the call. */
  readonly #refusals = new Map<NodeId, RaftError>();
  /** Who has the call now: the copy here, which keeps the deadline and the signal itself, or another. */
  #holder: "none" | "here" | "there" = "none";
  /** The host that was asked last. */
  #asked: NodeId = none;
  /** Stopped once the call is given up. The deadline is in `Deadlines`, since every call comes here. */
  readonly #scope: Scope;
  #resolve: (result: Result) => void = () => {};
  #reject: (error: unknown) => void = () => {};

  constructor(
    deps: SearchDeps,
    call: GroupCall<Result>,
    timeoutMs: number,
    { signal }: CallOptions,
  ) {
    this.#deps = deps;
    this.#call = call;
    this.#signal = signal;
    this.#scope = new Scope(deps.clock);
    this.#endMs = deps.clock.now() + timeoutMs;
    const unlisten = signal && listen(signal, () => this.#onAbort());
    if (unlisten instanceof RaftError) throw unlisten;
    const key = deps.deadlines.add(this, timeoutMs);
    this.result = new Promise<Result>((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
      this.#run().then(resolve, reject);
    }).finally(() => {
      deps.deadlines.remove(key);
      unlisten?.();
    });
  }

  /** Whether another host has the call now. */
  get isElsewhere(): boolean {
    return this.#holder === "there";
  }

  /** Whether the call has an effect, and is with a living host that must pass it on to the leader. */
  get isOnDetour(): boolean {
    const { route, requests } = this.#deps;
    const isAside = this.isElsewhere && this.#asked !== route.leader;
    return isAside && this.#call.hasEffect && requests.isAlive(this.#asked);
  }

  onDeadline(): void {
    if (this.#holder === "here") return;
    const reason = `no host has answered for the group ${this.#deps.route.place.name} in time`;
    this.#giveUp(this.#mayApply ? new RaftError("deadline_exceeded", reason) : this.#expiry());
  }

  /** Nobody waits for the call any longer. `refusal` is its error, unless a copy may have taken it. */
  stop(refusal: RaftError): void {
    this.#giveUp(this.#mayApply ? new RaftError("stopped", refusal.reason) : refusal);
  }

  get #mayApply(): boolean {
    return this.#holder !== "none" && this.#call.hasEffect;
  }

  #onAbort(): void {
    if (this.#holder === "here") return;
    const outcome = this.#mayApply ? "unknown" : "not-applied";
    const cause = this.#signal?.reason;
    this.#giveUp(new RaftError("aborted", "the call was aborted", { outcome, cause }));
  }

  #giveUp(error: RaftError): void {
    this.#scope.stop();
    this.#reject(error);
  }

  async #run(): Promise<Result> {
    const { clock, retryMs } = this.#deps;
    for (let passCount = 1; ; passCount++) {
      const hosts = this.#candidates();
      for (const host of hosts) {
        const timeoutMs = this.#endMs - clock.now();
        if (!this.#scope.isRunning || timeoutMs <= 0) throw this.#expiry();
        try {
          return await this.#attempt(host, timeoutMs);
        } catch (error) {
          if (!this.#mayRepeatAfter(error)) throw error;
          this.#refusals.set(host, error);
        }
        // Only after a refusal: an abort may overtake any other end on its way to the caller.
        this.#holder = "none";
        if (this.#signal?.aborted === true) this.#onAbort();
      }
      const refusals = hosts.map((host) => this.#refusals.get(host));
      if (refusals[0] && refusals.every((error) => error?.code === "disk_full")) throw refusals[0];
      if (!this.#scope.isRunning || clock.now() >= this.#endMs) throw this.#expiry();
      const backoff = { firstMs: retryMs, longestMs: Math.max(retryMs, pauseMsMax) };
      await this.#scope.sleep(backoffMs(passCount, backoff), { routine: retrying });
    }
  }

  /** The copy here if it is usable, the leader, and then the others that are alive. */
  #candidates(): NodeId[] {
    const { id, route, requests, offset } = this.#deps;
    const others = route.place.hosts.filter((host) => host !== id && requests.isAlive(host));
    const first = others.includes(route.leader)
      ? others.indexOf(route.leader)
      : offset % others.length;
    const hosts = [...others.slice(first), ...others.slice(0, first)];
    return route.copy === undefined ? hosts : [id, ...hosts];
  }

  async #attempt(host: NodeId, timeoutMs: number): Promise<Result> {
    const { id, route } = this.#deps;
    if (host !== id) {
      const asking = this.#ask(host, timeoutMs).then((reply) => this.#call.resultOf(reply));
      return this.#call.mayOverlap === true ? this.#unlessSilent(host, asking, timeoutMs) : asking;
    }
    if (route.copy === undefined) throw route.absence();
    this.#holder = "here";
    try {
      return await this.#call.here(route.copy, { timeoutMs, signal: this.#signal });
    } catch (error) {
      throw withoutEnd(error);
    }
  }

  /**
   * Rejects with `unavailable` once `host` is no longer heard, or has used half of `timeoutMs`, so that the
   * next host is asked while there is time. If `host` is only slow, its answer still ends the search.
   */
  #unlessSilent(host: NodeId, asking: Promise<Result>, timeoutMs: number): Promise<Result> {
    const { clock, deadlines, requests } = this.#deps;
    const halfTimeMs = clock.now() + timeoutMs / 2;
    return new Promise((resolve, reject) => {
      const check = {
        onDeadline: (): void => {
          if (!this.#scope.isRunning) return;
          if (requests.isAlive(host) && clock.now() < halfTimeMs) {
            key = deadlines.add(check, checkMs);
            return;
          }
          void this.#takeLateAnswer(asking);
          reject(new RaftError("unavailable", "no answer"));
        },
      };
      let key = deadlines.add(check, checkMs);
      void asking.then(resolve, reject).then(() => deadlines.remove(key));
    });
  }

  async #takeLateAnswer(asking: Promise<Result>): Promise<void> {
    try {
      this.#resolve(await asking);
    } catch (error) {
      if (this.#mayRepeatAfter(error)) return;
      this.#reject(error);
    }
    this.#scope.stop();
  }

  async #ask(host: NodeId, timeoutMs: number): Promise<Reply> {
    const { route, requests } = this.#deps;
    const request = this.#call.request();
    this.#holder = "there";
    this.#asked = host;
    const { answerCount } = route;
    let bytes: Uint8Array;
    try {
      bytes = await requests.ask(host, "route", request, timeoutMs);
    } catch (error) {
      // A leader that answers other calls is only busy. Calls by a detour would pass those that wait.
      const isBusy = hasCode(error, "deadline_exceeded") && route.answerCount > answerCount;
      if (!isBusy) route.doubt(host);
      throw error;
    }
    const reply = replyIn(bytes);
    if (reply.term === 0) route.doubt(host);
    else route.learn(reply.leader, reply.term);
    if (host === route.leader) route.answerCount++;
    if (reply.error !== undefined) throw reply.error;
    return reply;
  }

  #mayRepeatAfter(error: unknown): error is RaftError {
    if (!(error instanceof RaftError)) return false;
    if (error.outcome === "unknown") return !this.#call.hasEffect;
    return error.code === "unavailable" || error.code === "disk_full";
  }

  #expiry(): RaftError {
    const { id, route, requests } = this.#deps;
    const reasons = route.place.hosts.map((host) => {
      if (!requests.isAlive(host)) return `host ${host}: not reachable`;
      const refusal = this.#refusals.get(host) ?? (host === id ? route.absence() : undefined);
      return `host ${host}: ${refusal?.reason ?? "no answer"}`;
    });
    const reason = `no copy of the group ${route.place.name} took the call in time`;
    return new RaftError("unavailable", `${reason} (${reasons.join("; ")})`);
  }
}

/** A reply that cannot be read says nothing about the call. */
function replyIn(bytes: Uint8Array): Reply {
  try {
    return decodeReply(bytes);
  } catch (cause) {
    const reason = `the reply of a host cannot be read: ${messageOf(cause)}`;
    throw new RaftError("malformed", reason, { outcome: "unknown", cause });
  }
}
