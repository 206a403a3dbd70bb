import { RaftError } from "@quorate/core";

/** The part of OpenTelemetry's `Span` that Quorate uses. */
export interface Span {
  setAttribute(key: string, value: string | number): unknown;
  /** Sets the status of the span. `code` 2 means that the operation failed. */
  setStatus(status: { readonly code: number; readonly message?: string }): unknown;
  /** Ends the span at `endTime`, in milliseconds since 1970, or by default now. */
  end(endTime?: number): void;
}

/** The part of OpenTelemetry's `Tracer` that Quorate uses. Any result of `trace.getTracer` fits. */
export interface Tracer {
  /**
   * Starts a span. `startTime` is in milliseconds since 1970. With `root`, the span starts a new
   * trace. `kind` is a `SpanKind` of OpenTelemetry.
   */
  startSpan(
    name: string,
    options?: {
      readonly attributes?: Readonly<Record<string, string | number>>;
      readonly startTime?: number;
      readonly root?: boolean;
      readonly kind?: number;
    },
  ): Span;
}

/** `SpanStatusCode.ERROR`. */
const failed = 2;

/** Records in `span` that its work has failed with `error`. */
export function failSpan(span: Span, error: unknown, message?: string): void {
  if (error instanceof RaftError) {
    span.setAttribute("quorate.code", error.code);
    span.setAttribute("quorate.outcome", error.outcome);
  }
  span.setStatus(message === undefined ? { code: failed } : { code: failed, message });
}
