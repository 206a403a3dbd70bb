import type { Hook } from "@quorate/coordinate";
import { RaftError, shown } from "@quorate/core";
import { warnOfSetting } from "../system/variables.ts";
import type { Warn } from "../system/warnings.ts";
import type { Tracer } from "./spans.ts";

/** The option with which a store makes spans. */
export interface TracingOptions {
  /**
   * Makes a span for each call of the store, each wait for a lock, each held lock and each run of a job.
   * Pass the result of OpenTelemetry's `trace.getTracer`. No span has a key, a value, the name of a lock or
   * the message of an error. If the tracer throws, the work goes on, and `onError` gets the error.
   * `connectStore` refuses a value that is no tracer, and the other functions ignore it with a warning.
   *
   * @default no spans
   */
  readonly tracer?: Tracer | undefined;
}

const expected = 'a tracer of OpenTelemetry, such as trace.getTracer("shop")';

/** Throws `invalid_options`. */
export function checkTracer(tracer: Tracer | undefined): void {
  if (tracer === undefined || isTracer(tracer)) return;
  throw new RaftError("invalid_options", `tracer must be ${expected}: got ${shown(tracer)}`);
}

/**
 * Warns if the option of `caller` is no tracer. That is no error where unknown options are ignored, since a
 * program may pass its whole configuration, with a `tracer` that means something else.
 */
export function warnUnlessTracer(tracer: Tracer | undefined, caller: string): void {
  if (tracer === undefined || isTracer(tracer)) return;
  warnOfSetting(`the option tracer of ${caller} has no effect unless it is ${expected}`);
}

/** Whether `given`, which may come from JavaScript, can make spans. */
export function isTracer(given: Partial<Tracer> | undefined): given is Tracer {
  return typeof given?.startSpan === "function";
}

/** Resolves with the hook that makes the spans of a store. Only a program with a tracer loads its code. */
export async function loadSpanHook(tracer: Tracer, warn: Warn): Promise<Hook> {
  const { spanHook } = await import("./store-spans.ts");
  return spanHook(tracer, warn);
}
