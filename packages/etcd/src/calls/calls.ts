import type { Message } from "@bufbuild/protobuf";
import { ignoreError } from "@quorate/core";
import { NodeClock } from "@quorate/node";
import { Scope } from "@quorate/runtime";
import type { CachedStatus } from "../api/cached-status.ts";
import { Code, EtcdError, etcdError } from "../api/errors.ts";
import type { EtcdLimits } from "../api/limits.ts";
import type { EtcdDoorLimits } from "../api/options.ts";
import { Account, Budget } from "./budget.ts";
import { Exchange, type ExchangeDeps, type Metadata, type ResponseSink } from "./exchange.ts";
import type { Method } from "./methods.ts";

/** The client at the other end of a connection. */
export interface Client {
  /** The common name of the client's certificate, if that name is to count as a user. */
  readonly commonName: string | undefined;
  /** Whether it has come to a loopback address, without TLS. */
  readonly isPlainLoopback: boolean;
  readonly account: Account;
}

/** What the calls of a server are made with. */
export interface CallsOptions {
  readonly methods: ReadonlyMap<string, Method>;
  readonly cachedStatus: Pick<CachedStatus, "leader" | "isLearner" | "isNew" | "firstLeader">;
  readonly limits: EtcdLimits & EtcdDoorLimits;
  readonly onError: (error: unknown) => void;
}

/** After this many election timeouts without a leader, streams that need one are ended. */
const leaderlessCountMax = 3;
/** A message may exceed `requestBytesMax` by so much, and is still read, to be refused in etcd's words. */
const messageMarginBytes = 512 * 1024;
/** Calls that may last get only this share of `callCountMax`. The rest is kept for short ones. */
const lastingShare = 3 / 4;

/**
 * All calls that are under way, whichever way they came.
 *
 * Until a new member has seen its first leader, streams, `Lock`, `Campaign` and calls that require a leader
 * wait until their clients give up. After a restart, a call that requires a leader waits only for three
 * election timeouts. From then on, it fails with `no leader` whenever there is none, so that its client
 * tries another member.
 */
export class Calls implements ExchangeDeps {
  readonly methods: ReadonlyMap<string, Method>;
  readonly limits: EtcdLimits & EtcdDoorLimits;
  /** The largest message of a client. */
  readonly messageBytesMax: number;
  readonly onError: (error: unknown) => void;
  readonly #cachedStatus: CallsOptions["cachedStatus"];
  readonly #budget: Budget;
  readonly #open = new Set<Exchange>();
  readonly #timer: NodeJS.Timeout;
  #leaderlessCount = 0;
  /**
   * The calls that wait for the first leader since the start; undefined once that wait is over. etcd takes no
   * connections until then, so its clients do not expect `no leader` from a member that has just started.
   */
  #postponed: Map<Exchange, () => void> | undefined = new Map();
  /** Resolves when the long answers that have been asked for are made. */
  #encoding = Promise.resolve();
  #isClosed = false;
  #onEmpty: (() => void) | undefined;

  constructor({ methods, cachedStatus, limits, onError }: CallsOptions) {
    this.methods = methods;
    this.limits = limits;
    this.messageBytesMax = limits.requestBytesMax + messageMarginBytes;
    this.onError = onError;
    this.#cachedStatus = cachedStatus;
    this.#budget = new Budget(limits.bufferedBytesMax);
    this.#timer = setInterval(() => this.#sweep(), limits.electionMs).unref();
    void cachedStatus.firstLeader.then(() => this.#resume());
  }

  get count(): number {
    return this.#open.size;
  }

  /** The bytes of requests, and of answers that have not left. */
  get bufferedBytes(): number {
    return this.#budget.bytes;
  }

  /** An account for a new connection. */
  newAccount(): Account {
    return new Account(this.#budget);
  }

  /** A new call. Have it `begin` once `sink` is ready. */
  open(method: Method, metadata: Metadata, sink: ResponseSink, account: Account): Exchange {
    const exchange = new Exchange(this, method, metadata, sink, account);
    this.#open.add(exchange);
    account.callCount += 1;
    return exchange;
  }

  /** A connection leaves about as many places free as it takes, so the busiest are refused first. */
  isFullFor({ method, account }: Exchange): boolean {
    const countMax = Math.ceil(this.limits.callCountMax * (method.mayLast ? lastingShare : 1));
    return account.callCount - 1 > countMax - this.#open.size;
  }

  postpones(exchange: Exchange, resume: () => void): boolean {
    return !this.#isClosed && this.#postponed?.set(exchange, resume) !== undefined;
  }

  refusalOf(exchange: Exchange, request: Message | undefined): EtcdError | undefined {
    const { method, needsLeader } = exchange;
    if (this.#isClosed) return etcdError("stopped");
    if (this.#cachedStatus.isLearner && !isForLearners(method, request)) {
      return etcdError("notSupportedForLearner");
    }
    return needsLeader && this.#cachedStatus.leader === 0 ? etcdError("noLeader") : undefined;
  }

  inTurn(encode: () => Promise<void>): Promise<void> {
    const encoded = this.#encoding.then(encode);
    this.#encoding = encoded.catch(ignoreError);
    return encoded;
  }

  onDone(exchange: Exchange): void {
    this.#postponed?.delete(exchange);
    if (this.#open.delete(exchange)) exchange.account.callCount -= 1;
    if (this.#open.size === 0) this.#onEmpty?.();
  }

  /** Refuses new calls, ends those that may wait for ever, and gives the others `drainMs`. Call it once. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#timer);
    const stopped = etcdError("stopped");
    for (const exchange of this.#open) if (exchange.isOpenEnded) exchange.end(stopped);
    if (this.#open.size === 0) return;
    const emptied = new Promise<void>((resolve) => (this.#onEmpty = resolve));
    await new Scope(new NodeClock()).within(this.limits.drainMs, emptied);
    for (const exchange of this.#open) exchange.end(stopped);
  }

  #resume(): void {
    const postponed = this.#postponed;
    this.#postponed = undefined;
    for (const resume of postponed?.values() ?? []) resume();
  }

  #sweep(): void {
    // A new cluster may take any time to come together. A member that has had a leader may be cut off.
    const { leader, isNew } = this.#cachedStatus;
    this.#leaderlessCount = leader === 0 && !isNew ? this.#leaderlessCount + 1 : 0;
    const noLeader = this.#leaderlessCount >= leaderlessCountMax && etcdError("noLeader");
    if (noLeader) this.#resume();
    const tooOld = performance.now() - this.limits.handshakeMs;
    for (const exchange of this.#open) {
      if (noLeader && exchange.needsLeader && exchange.method.givesStream) exchange.end(noLeader);
      else if ((exchange.waitsSince ?? Infinity) < tooOld) {
        exchange.end(new EtcdError(Code.deadlineExceeded, "the request took too long to arrive"));
      }
    }
  }
}

function isForLearners({ path }: Method, request: Message | undefined): boolean {
  if (/^\/etcdserverpb\.Maintenance\/(Status|Snapshot)$/.test(path)) return true;
  return request !== undefined && "serializable" in request && request.serializable === true;
}
