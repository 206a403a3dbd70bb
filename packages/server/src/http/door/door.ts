import type { IncomingMessage } from "node:http";
import { ApiError } from "../../api/error.ts";
import { clientAddressOf } from "./client-address.ts";
import type { HttpAccess } from "./access.ts";
import type { ConnectionLimits } from "./connections.ts";
import { resourceOf, splitTarget } from "../../api/request.ts";
import { RateLimiter } from "./rate-limiter.ts";

/** How much is accepted. Every limit has a default. */
export interface DoorLimits extends ConnectionLimits {
  /**
   * How many requests per second one client address may make; 0 for no limit. More are refused as
   * `rate_limited`. The 2^64 addresses of an IPv6 network count as one.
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
   * How many client addresses are tracked for that. Beyond that, the one that has been quiet longest is
   * forgotten.
   *
   * @default 8192
   */
  readonly clientCountMax?: number;
  /**
   * How many requests may be in progress, over all clients; further ones are refused as `busy`.
   *
   * @default 4096
   */
  readonly requestCountMax?: number;
}

/** Guards the HTTP interface: decides who may use it, and how much at a time. */
export class HttpDoor {
  readonly #access: HttpAccess;
  readonly #limiter: RateLimiter;
  readonly #requestCountMax: number;

  constructor(access: HttpAccess, limits: DoorLimits) {
    const { requestsPerSecondMax: perSecond = 5000 } = limits;
    this.#access = access;
    this.#requestCountMax = limits.requestCountMax ?? 4096;
    const burst = Math.max(1, limits.requestBurstMax ?? 2 * perSecond);
    const clientCountMax = limits.clientCountMax ?? 8192;
    this.#limiter = new RateLimiter({ perSecond, burst, clientCountMax }, () => performance.now());
  }

  /**
   * Throws `rate_limited`, `busy`, `unauthenticated` or `forbidden` unless `request` may be served;
   * `activeCount` requests are in progress, including this one. Anybody may ask whether the node is alive
   * and ready, and load the dashboard, which holds no data and asks for the token.
   */
  check(request: IncomingMessage, activeCount: number): void {
    if (!this.#limiter.take(clientAddressOf(request.socket.remoteAddress))) {
      throw new ApiError("rate_limited", "too many requests from this address");
    }
    const kind = resourceOf(splitTarget(request.url ?? "").path)?.kind;
    if (kind === "health" || kind === "readiness") return;
    if (kind !== "page") this.#access.check(request);
    if (activeCount > this.#requestCountMax) {
      throw new ApiError("busy", `${this.#requestCountMax} requests are in progress`);
    }
  }
}
