import type { ByteString, RangeRequest, RawPage, StoreReadOptions } from "@quorate/store";
import type { Link } from "../link/link.ts";
import { sentOptions } from "./protocol.ts";

/**
 * Lets the plain reads of one key share a call, as long as the batch with that call has not left. The member
 * would answer them all from one view anyway, so a key that every request reads crosses the link once.
 */
export class SharedReads {
  readonly #link: Pick<Link, "sentCount">;
  readonly #unsent = new Map<ByteString, Promise<RawPage>>();
  /** How many batches had left before the reads in `#unsent` were made. */
  #sentCount = 0;

  constructor(link: Pick<Link, "sentCount" | "beforeSend">) {
    this.#link = link;
    // The answers would otherwise stay in memory until the next read.
    link.beforeSend(() => this.#forget());
  }

  /** Returns the result of an equal read that has yet to leave, or else that of `read`. */
  range(
    request: RangeRequest,
    options: StoreReadOptions,
    read: () => Promise<RawPage>,
  ): Promise<RawPage> {
    if (!isPlain(request, options)) return read();
    if (this.#sentCount !== this.#link.sentCount) this.#forget();
    this.#sentCount = this.#link.sentCount;
    const shared = this.#unsent.get(request.key);
    if (shared !== undefined) return shared;
    const reading = read();
    this.#unsent.set(request.key, reading);
    return reading;
  }

  #forget(): void {
    if (this.#unsent.size > 0) this.#unsent.clear();
  }
}

/** Whether this is a linearizable read of the current value of one key, with the default timeout. */
function isPlain(request: RangeRequest, options: StoreReadOptions): boolean {
  if (request?.constructor !== Object || options?.constructor !== Object) return false;
  for (const name in request) {
    if (name !== "key" && Reflect.get(request, name) !== undefined) return false;
  }
  return options.signal === undefined && sentOptions(options) === undefined;
}
