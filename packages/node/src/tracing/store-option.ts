import type { Hook } from "@quorate/coordinate";
import { RaftError, shown } from "@quorate/core";
import type { Warn } from "../system/warnings.ts";
import type { Tracer } from "./spans.ts";

/** The option with which a store makes spans. */
export interface TracingOptions {
  /**
   * Makes a span for each call of the store, each wait for a lock, each held lock and each run of a job.
   * Pass the result of OpenTelemetry's `trace.getTracer`. No span has a key, a value, the name of a lock or
   * the message of an error. If the tracer throws, the work goes on, and `onError` gets the error.
   *
   * In `defaultStore`, the tracer applies from that call on, even to jobs that are already scheduled. A client
   * with a tracer hides its HTTP requests from the SDK, since their URLs contain keys.
   *
   * @default no spans
   */
  readonly tracer?: Tracer | undefined;
}

/** Throws `invalid_options`. */
export function checkTracer(tracer: Tracer | undefined): void {
  if (tracer === undefined || typeof tracer?.startSpan === "function") return;
  throw new RaftError(
    "invalid_options",
    `tracer must be a tracer of OpenTelemetry, such as trace.getTracer("shop"): got ${shown(tracer)}`,
  );
}

/** Resolves with the hook that makes the spans of a store. Only a program with a tracer loads its code. */
export async function loadSpanHook(tracer: Tracer, warn: Warn): Promise<Hook> {
  const { spanHook } = await import("./store-spans.ts");
  return spanHook(tracer, warn);
}
