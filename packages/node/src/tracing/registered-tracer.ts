import type * as Api from "@opentelemetry/api";
import type { Span, Tracer } from "./spans.ts";

/** The headers of a request, with lower-case names. */
export type TraceHeaders = Readonly<Record<string, string | string[] | undefined>>;

/** A tracer that this process has registered with OpenTelemetry. */
export interface RegisteredTracer extends Tracer {
  /**
   * Runs `work` as part of the trace described by `headers` (`traceparent`), and returns its
   * result. If a span is already active, because something else has handled the request, `work`
   * becomes part of that span.
   */
  readonly continueTrace: <T>(headers: TraceHeaders, work: () => T) => T;
}

/**
 * What the copies of `@opentelemetry/api` 1 in a process share. It is read here without that package, which
 * bundlers would look for in every application.
 */
interface Registered {
  readonly trace?: Api.TracerProvider;
  readonly context?: Api.ContextManager;
  readonly propagation?: Api.TextMapPropagator<TraceHeaders>;
}

const spanKey = Symbol.for("OpenTelemetry Context Key SPAN");
const suppressKey = Symbol.for("OpenTelemetry SDK Context Key SUPPRESS_TRACING");

const headerGetter: Api.TextMapGetter<TraceHeaders> = {
  keys: (headers) => Object.keys(headers),
  get: (headers, name) => headers[name],
};

/**
 * The tracer of the provider that this process has registered with `@opentelemetry/api`, for `withTracing`.
 * Undefined if none is currently registered.
 */
export function registeredTracer(): Promise<RegisteredTracer | undefined> {
  const tracer = registered().trace?.getTracer("quorate");
  return Promise.resolve(
    tracer && { startSpan: (name, options) => tracer.startSpan(name, options), continueTrace },
  );
}

function continueTrace<T>(headers: TraceHeaders, work: () => T): T {
  const { context, propagation } = registered();
  if (context === undefined || propagation === undefined) return work();
  const active = context.active();
  if (active.getValue(spanKey) !== undefined) return work();
  return context.with(propagation.extract(active, headers, headerGetter), work);
}

/**
 * Runs `work` with `span` as the active span, so that the spans of `work` become its children. A span that
 * is not OpenTelemetry's is not activated, since other instrumentation would fail on it.
 */
export function inSpan(span: Span, work: () => void): void {
  const { context } = registered();
  if (context === undefined || !("spanContext" in span)) work();
  else context.with(context.active().setValue(spanKey, span), work);
}

/** Runs `work` so that OpenTelemetry's SDK records none of its spans. */
export function untraced<T>(work: () => T): T {
  const { context } = registered();
  return context === undefined
    ? work()
    : context.with(context.active().setValue(suppressKey, true), work);
}

function registered(): Registered {
  const global: Partial<Record<symbol, Registered>> & object = globalThis;
  return global[Symbol.for("opentelemetry.js.api.1")] ?? {};
}
