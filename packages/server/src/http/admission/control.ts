import type { IncomingMessage } from "node:http";
import { ApiError } from "@quorate/client";
import { type BatchedRequest, resourceOf, splitTarget } from "@quorate/client/internal";
import { type HttpAccess, readingOnly } from "./access.ts";
import { clientAddressOf } from "./client-address.ts";
import type { ConnectionLimits } from "./connections.ts";
import type { Exchange } from "./exchange.ts";
import { RateLimiter } from "./rate-limiter.ts";

/** The limits on what the HTTP server accepts from its clients. Every limit has a default. */
export interface DoorLimits extends ConnectionLimits {
  /**
   * How many requests per second one client address may make; 0 for no limit. More are refused as
   * `rate_limited`. The 2^64 addresses of an IPv6 network count as one. Renewals of leases may exceed
   * the limit by a quarter.
   *
   * @default 5000
   */
  readonly requestsPerSecondMax?: number;
  /**
   * How many requests one client address may make at once after a pause.
   *
   * @default twice `requestsPerSecondMax`
   */
  readonly requestBurstMax?: number;
  /**
   * How many client addresses are tracked for the limit on requests per second. Beyond this number,
   * the address that has been quiet longest is forgotten.
   *
   * @default 8192
   */
  readonly clientCountMax?: number;
  /**
   * How many requests may be in progress, over all clients; further ones are refused as `busy`.
   * Requests for the dashboard's files, which anybody may send, are counted separately.
   * Reads may exceed the limit by an eighth, and renewals of leases by a quarter.
   *
   * @default 4096
   */
  readonly requestCountMax?: number;
}

/** By what share these requests may exceed a limit, so that waiting writes do not shut them out. */
const reserves = { read: 1 / 8, renewal: 1 / 4 };

/** Guards the HTTP interface: decides who may use it, and how much at a time. */
export class AdmissionControl {
  readonly #access: HttpAccess;
  readonly #limiter: RateLimiter;
  /** Serves the renewals of an address that has used up its rate. */
  readonly #renewalLimiter: RateLimiter | undefined;
  readonly #requestCountMax: number;
  /** The requests that were let in and are not answered yet. Strangers take no capacity from known clients. */
  readonly #counts = { page: 0, checked: 0 };
  /** All refusals share these errors, since a stack trace would cost more than the rest of a refusal. */
  #tooFast: ApiError | undefined;
  #tooMany: ApiError | undefined;

  constructor(access: HttpAccess, limits: DoorLimits) {
    const { requestsPerSecondMax: perSecond = 5000 } = limits;
    this.#access = access;
    this.#requestCountMax = limits.requestCountMax ?? 4096;
    const burst = Math.max(1, limits.requestBurstMax ?? 2 * perSecond);
    const clientCountMax = limits.clientCountMax ?? 8192;
    this.#limiter = new RateLimiter({ perSecond, burst, clientCountMax }, () => performance.now());
    const spare = Math.floor(perSecond * reserves.renewal);
    const spareRate = { perSecond: spare, burst: spare, clientCountMax };
    if (spare > 0) this.#renewalLimiter = new RateLimiter(spareRate, () => performance.now());
  }

  /**
   * Lets in a request, or throws `rate_limited`, `busy`, `unauthenticated` or `forbidden`. Of those in
   * progress, `streamCount` have limits of their own. Anybody may ask whether the node is alive and ready,
   * and load the dashboard, which holds no data and asks for the token. Returns what to call when it is
   * over, if it was counted.
   */
  enter({ request, resource }: Exchange, streamCount: number): (() => void) | undefined {
    const kind = resource?.kind;
    this.#checkRate(request, kind === "renewal");
    if (kind === "health" || kind === "readiness") return undefined;
    if (kind === "page") return this.#count("page", 0);
    this.#access.check(request);
    // A batch may hold renewals, and each of its requests is counted again.
    const reserve = this.#reserveFor(request.method, kind === "renewal" || kind === "batch");
    return this.#count("checked", streamCount + reserve);
  }

  /**
   * Lets in a request that is part of `batch`, or throws as `enter` does. Returns the
   * function to call when the request is over.
   */
  enterBatched(
    batch: IncomingMessage,
    { method, path }: BatchedRequest,
    streamCount: number,
  ): () => void {
    const isRenewal = method === "PUT" && resourceOf(splitTarget(path).path)?.kind === "renewal";
    this.#checkRate(batch, isRenewal);
    if (method !== "GET" && !this.#access.mayWrite(batch)) throw readingOnly();
    // The batch itself takes no capacity from its requests.
    return this.#count("checked", streamCount + 1 + this.#reserveFor(method, isRenewal));
  }

  #reserveFor(method: string | undefined, isRenewal: boolean): number {
    if (!isRenewal && method !== "GET") return 0;
    return Math.floor(this.#requestCountMax * (isRenewal ? reserves.renewal : reserves.read));
  }

  #checkRate({ socket }: IncomingMessage, isRenewal: boolean): void {
    const address = clientAddressOf(socket.remoteAddress);
    if (this.#limiter.take(address)) return;
    if (isRenewal && this.#renewalLimiter?.take(address) === true) return;
    throw (this.#tooFast ??= new ApiError("rate_limited", "too many requests from this address"));
  }

  #count(pool: "page" | "checked", exemptCount: number): () => void {
    if (this.#counts[pool] - exemptCount >= this.#requestCountMax) {
      throw (this.#tooMany ??= new ApiError(
        "busy",
        `${this.#requestCountMax} requests are in progress: try again after a pause`,
      ));
    }
    this.#counts[pool] += 1;
    return () => void (this.#counts[pool] -= 1);
  }
}
