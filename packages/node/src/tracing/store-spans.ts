import { codeOf, decisionOf, type Hook, isOwnError, type Observed } from "@quorate/coordinate";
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
      // A client may have chosen its member only during the call.
      for (const [key, value] of placeOf(observed)) attempt(() => span.setAttribute(key, value));
      attempt(() => span.end());
    }
  };
}

function start(tracer: Tracer, observed: Observed): Span {
  switch (observed.kind) {
    case "call": {
      // The time and the errors of the application's function are not those of a database.
      if (observed.ownErrors !== undefined) return tracer.startSpan(observed.name);
      const attributes = {
        "db.system.name": "quorate",
        "db.operation.name": observed.name,
        ...Object.fromEntries(placeOf(observed)),
      };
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

/** The attributes that say where a call goes. */
function placeOf(observed: Observed): (readonly [string, string | number])[] {
  const place = observed.kind === "call" ? observed.place?.() : undefined;
  return Object.entries({
    "db.namespace": place?.clusterId,
    "server.address": place?.address,
    "server.port": place?.port,
  }).filter((entry): entry is [string, string | number] => entry[1] !== undefined);
}

/** The message of an error is left out, since it may quote a key or a value. */
function fail(span: Span, observed: Observed, error: unknown): void {
  const code = isOwnError(observed, error) ? undefined : codeOf(error);
  failSpan(span, code === undefined ? undefined : error);
  span.setAttribute("error.type", code ?? ((isError(error) && error.constructor.name) || "_OTHER"));
  const isOfDatabase = observed.kind === "call" && observed.ownErrors === undefined;
  if (code !== undefined && isOfDatabase) span.setAttribute("db.response.status_code", code);
}
