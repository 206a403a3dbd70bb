import { randomBytes } from "node:crypto";
import { ApiError } from "@quorate/client";
import { apiErrorOf } from "@quorate/client/internal";
import { isError, messageOf, RaftError } from "@quorate/core";
import type { Warn } from "@quorate/node";
import { decodeTypedResult, type Definition, encodeThrown, isThrown } from "@quorate/typed";

/** The errors of a replica that describe only the call, or tell its caller to slow down. */
const callersCodes: ReadonlySet<string> = new Set([
  "aborted",
  "busy",
  "idempotency_conflict",
  "invalid_argument",
  "session_expired",
  "too_large",
]);
/** For how long an error of the replica that repeats keeps its id, and is not reported again, in milliseconds. */
const repeatMs = 10_000;

/**
 * Keeps from clients the errors that were not written for them, since those may have another user's data, or the
 * server's paths. The application hears of each under an id, which the client gets in place of the message.
 */
export class HiddenErrors {
  readonly #definition: Definition;
  readonly #warn: Warn;
  /** For each code, the latest error of the replica. In an outage, every call fails with the same one. */
  readonly #latest = new Map<string, { reason: string; id: string; atMs: number }>();

  constructor(definition: Definition, warn: Warn) {
    this.#definition = definition;
    this.#warn = warn;
  }

  /** The error for a client whose call has failed with `thrown`. It keeps the code and the outcome. */
  errorFor(thrown: unknown, call: "read" | "write"): ApiError {
    const error = apiErrorOf(thrown, call);
    const { cause, outcome, status } = error;
    if (error.code === "internal") {
      const message = `${error.message} (error ${this.#report(cause)})`;
      return new ApiError("internal", message, { outcome });
    }
    if (!(cause instanceof RaftError) || callersCodes.has(cause.code)) return error;
    const { code, reason } = cause;
    let latest = this.#latest.get(code);
    if (latest?.reason !== reason || performance.now() - latest.atMs > repeatMs) {
      latest = { reason, id: this.#report(cause), atMs: performance.now() };
      this.#latest.set(code, latest);
    }
    return new ApiError(
      code,
      `the server could not serve the call: see its log (error ${latest.id})`,
      { outcome, status },
    );
  }

  /** The encoded result of the function `name`, as a client may see it. */
  resultFor(name: string, result: Uint8Array): Uint8Array {
    if (!isThrown(result)) return result;
    const { errors, isForClients } = this.#definition;
    const { value } = decodeTypedResult(result, errors);
    if (isError(value) && isForClients(value)) return result;
    const id = this.#report(
      value,
      `${name} has thrown an error whose class is not in the option errors: `,
    );
    return encodeThrown(
      new Error(`${name} has failed on the server: see its log (error ${id})`),
      errors,
    );
  }

  /** Tells the application of `cause`, and returns its id. */
  #report(cause: unknown, introduction = ""): string {
    const id = randomBytes(6).toHex();
    this.#warn(new Error(`${introduction}${messageOf(cause)} (error ${id})`, { cause }));
    return id;
  }
}
