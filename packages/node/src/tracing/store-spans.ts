import { codeOf, decisionOf, type Hook, type Observed } from "@quorate/coordinate";
import { isError } from "@quorate/core";
import { Alerts } from "@quorate/runtime";
import { NodeClock } from "../system/clock.ts";
import type { Warn } from "../system/warnings.ts";
import { inSpan } from "./registered-tracer.ts";
import { failSpan, type Span, type Tracer } from "./spans.ts";

/** `SpanKind.CLIENT`. */
const client = 2;

/** Returns a hook that makes a span of all that a store does. No failure of the tracer reaches the work. */
export function spanHook(tracer: Tracer, warn: Warn): Hook {
  // `guarded` does not fit, since the tracer must run in the context of each call.
  const failures = new Alerts({ windowMs: 60_000 }, new NodeClock());
  const onFailure = (error: unknown): void => {
    if (failures.note("")) warn(error);
  };
  const attempt = <T>(step: () => T): T | undefined => {
    try {
      const result = step();
      if (!(result instanceof Promise)) return result;
      result.catch(onFailure);
    } catch (error) {
      onFailure(error);
    }
    return undefined;
  };
  return async <T>(observed: Observed, work: () => Promise<T>): Promise<T> => {
    const span = attempt(() => start(tracer, observed));
    if (span === undefined) return work();
    // If the span cannot be activated, the work begins without it, and never twice.
    let working: Promise<T> | undefined;
    const begin = (): Promise<T> => (working ??= new Promise((resolve) => resolve(work())));
    attempt(() => inSpan(span, () => void begin()));
    try {
      const result = await begin();
      const decision = decisionOf(observed, result);
      if (decision !== undefined) attempt(() => span.setAttribute("quorate.decision", decision));
      return result;
    } catch (error) {
      const attempted: Span = {
        setAttribute: (key, value) => attempt(() => span.setAttribute(key, value)),
        setStatus: (status) => attempt(() => span.setStatus(status)),
        end: () => attempt(() => span.end()),
      };
      attempt(() => fail(attempted, observed, error));
      throw error;
    } finally {
      attempt(() => span.end());
    }
  };
}

function start(tracer: Tracer, observed: Observed): Span {
  switch (observed.kind) {
    case "call": {
      const attributes = { "db.system.name": "quorate", "db.operation.name": observed.name };
      return tracer.startSpan(observed.name, { kind: client, attributes });
    }
    case "lock-wait":
      return tracer.startSpan("lock wait");
    case "lock-held":
      return tracer.startSpan("lock held");
    case "run": {
      const attributes = {
        "quorate.job.name": observed.job,
        "quorate.job.slot": observed.slot,
        "quorate.job.attempt": observed.attempt,
      };
      return tracer.startSpan(`job ${observed.job}`, { root: true, attributes });
    }
  }
}

/** The message of an error is left out, since it may quote a key or a value. */
function fail(span: Span, { kind }: Observed, error: unknown): void {
  const code = codeOf(error);
  failSpan(span, code === undefined ? undefined : error);
  span.setAttribute("error.type", code ?? ((isError(error) && error.constructor.name) || "_OTHER"));
  if (code !== undefined && kind === "call") span.setAttribute("db.response.status_code", code);
}
