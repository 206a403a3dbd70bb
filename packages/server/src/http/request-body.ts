import type { IncomingMessage, ServerResponse } from "node:http";
import { finished } from "node:stream/promises";
import { ApiError } from "@quorate/client";
import { shown } from "@quorate/core";

/**
 * How much of a body is still read after the request was refused, in bytes. Reading on allows a client that
 * sends everything before it listens to get the answer; beyond this, it is cut off.
 */
const discardBytesMax = 8 * 1024 * 1024;

const nothing = new Uint8Array(0);

/** Limits the total size of the request bodies that the server holds at once, over all connections. */
export class BodyBudget {
  readonly bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Bytes that were taken and not returned. At most the limit. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Takes `bytes`. Returns false, and takes nothing, if that would exceed the limit. */
  take(bytes: number): boolean {
    if (this.#bytes + bytes > this.bytesMax) return false;
    this.#bytes += bytes;
    return true;
  }

  give(bytes: number): void {
    this.#bytes -= bytes;
  }
}

/** A body that was read. `release` returns its bytes to the budget; call it once. */
export interface Body {
  readonly bytes: Uint8Array;
  release(): void;
}

/** The limits of a body. */
export interface BodyLimits {
  /** What messages call the body. */
  readonly noun: string;
  /** The maximum size, in bytes. */
  readonly bytesMax: number;
  readonly budget: BodyBudget;
}

/**
 * Reads the body of `request`. Rejects with `too_large` as soon as it is known to exceed its limit, with
 * `busy` when the budget is used up, and with `aborted` if the connection ends. Whatever still arrives
 * after that is discarded, up to a limit.
 */
export function readBody(
  request: IncomingMessage,
  response: ServerResponse,
  limits: BodyLimits,
): Promise<Body> {
  const refusal = refusalOf(request, limits);
  if (refusal !== undefined) {
    refuseBody(request, response);
    return Promise.reject(refusal);
  }
  if (expectsContinue(request)) response.writeContinue();
  return collect(request, limits);
}

/** Whether a body follows the head of `request`. */
export function hasBody({ headers }: IncomingMessage): boolean {
  return (headers["content-length"] ?? "0") !== "0" || headers["transfer-encoding"] !== undefined;
}

/** Refuses a body: whatever still arrives is discarded, up to a limit. */
export function refuseBody(request: IncomingMessage, response: ServerResponse): void {
  if (expectsContinue(request)) response.setHeader("connection", "close");
  else discard(request);
}

/** Lets the answer end the connection. A body that is left unread could reset that, and lose the answer. */
export async function closeAfterBody(
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (hasBody(request) && !expectsContinue(request)) {
    discard(request);
    await finished(request).catch(() => {});
  }
  response.setHeader("connection", "close");
}

/** Why a body is refused before it arrives, if it is. */
function refusalOf(request: IncomingMessage, limits: BodyLimits): ApiError | undefined {
  const encoding = request.headers["content-encoding"] ?? "identity";
  if (encoding !== "identity") {
    return new ApiError(
      "invalid_argument",
      `content-encoding is ${shown(encoding)}, must be absent`,
    );
  }
  const length = Number(request.headers["content-length"] ?? 0);
  return length > limits.bytesMax ? tooLarge(limits) : undefined;
}

function expectsContinue(request: IncomingMessage): boolean {
  return request.headers.expect?.toLowerCase() === "100-continue";
}

function collect(request: IncomingMessage, limits: BodyLimits): Promise<Body> {
  const { bytesMax, budget } = limits;
  return new Promise((resolve, reject) => {
    let held: Uint8Array = nothing;
    let bytes = 0;
    const release = (): void => budget.give(bytes);
    const refuse = (error: ApiError): void => {
      request.off("data", onData).off("end", onEnd).off("close", onClose);
      release();
      discard(request);
      reject(error);
    };
    const onData = (chunk: Uint8Array): void => {
      if (bytes + chunk.length > bytesMax) return refuse(tooLarge(limits));
      if (!budget.take(chunk.length)) {
        return refuse(new ApiError("busy", "too many bytes of other requests are being served"));
      }
      held = bytes === 0 ? chunk : appended(held, bytes, chunk);
      bytes += chunk.length;
    };
    const onEnd = (): void => {
      request.off("close", onClose);
      // The client has been told that the body is too late.
      if (request.socket.writableEnded) return onClose();
      resolve({ bytes: bytes === held.length ? held : held.subarray(0, bytes), release });
    };
    const onClose = (): void => {
      release();
      // Nothing was handed over yet, so nothing can have happened.
      reject(new ApiError("aborted", "the request was cut short", { outcome: "not-applied" }));
    };
    request.on("data", onData).on("end", onEnd).on("close", onClose);
  });
}

/**
 * Writes `chunk` after the first `bytes` of `held`. If that is too short, it is replaced with an array of
 * twice the necessary size. Keeping the chunks separately could take a hundred times as much memory as their
 * contents.
 */
function appended(held: Uint8Array, bytes: number, chunk: Uint8Array): Uint8Array {
  const end = bytes + chunk.length;
  const roomy = end <= held.length ? held : Buffer.concat([held], 2 * end);
  roomy.set(chunk, bytes);
  return roomy;
}

/** Reads and discards the rest of `request`; closes the connection when that is too much. */
function discard(request: IncomingMessage): void {
  let bytes = 0;
  request.on("data", (chunk: Uint8Array) => {
    bytes += chunk.length;
    if (bytes > discardBytesMax) request.destroy();
  });
}

function tooLarge({ noun, bytesMax }: BodyLimits): ApiError {
  return new ApiError("too_large", `the ${noun} has more than ${bytesMax} bytes`);
}
