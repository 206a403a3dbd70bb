import type { JobTrouble } from "@quorate/coordinate";
import { RaftError, shown, shownForNumber } from "@quorate/core";
import { checkTracer, type TracingOptions } from "@quorate/node";
import { checkCallOptions } from "@quorate/runtime";
import type { ClientOptions } from "../calls/client.ts";

/** Options of `connectStore`. */
export interface ConnectStoreOptions extends ClientOptions, TracingOptions {
  /**
   * How long a watch waits for a sign of life from its node before it continues at another node, in
   * milliseconds, 300 to 180,000. The node is asked for three signs of life in that time.
   *
   * @default 3_000
   */
  readonly silenceMs?: number | undefined;
  /**
   * Receives a warning when something makes no progress. Each warning comes once, and says what to
   * do. Also receives the errors of every job that has no `onError` of its own, with `job` naming
   * the job. An outage is reported once, for example when the group has served no call for five seconds.
   *
   * @default warnings and errors are printed on standard error
   */
  readonly onError?: ((error: Error, job?: JobTrouble) => unknown) | undefined;
}

const types = new Map([
  ["timeoutMs", "number"],
  ["silenceMs", "number"],
  ["onRetry", "function"],
  ["onError", "function"],
  ["token", "string"],
  ["user", "object"],
  ["tls", "object"],
  ["tracer", "object"],
]);

/** Throws `invalid_options`. What endpoints and credentials say is checked where they are used. */
export function checkConnectOptions(options: ConnectStoreOptions): void {
  if (!Array.isArray(options?.endpoints)) {
    throw invalid('connectStore needs a list of URLs: { endpoints: ["http://127.0.0.1:8001"] }');
  }
  checkTracer(options.tracer);
  for (const [name, value] of Object.entries(options)) {
    if (name === "endpoints" || value === undefined) continue;
    const type = types.get(name);
    if (type === undefined) {
      throw invalid(
        `unknown option ${shown(name)}: there are endpoints, ${[...types.keys()].join(", ")}`,
      );
    }
    if (type === "number" && typeof value !== type) {
      throw invalid(`${name} must be of type number: got ${shownForNumber(value)}`);
    }
    if (typeof value !== type || value === null) throw invalid(`${name} must be of type ${type}`);
  }
  const { timeoutMs, silenceMs } = options;
  const refusal = checkCallOptions({ timeoutMs });
  if (refusal !== undefined) throw invalid(refusal.reason);
  if (silenceMs !== undefined && !(silenceMs >= 300 && silenceMs <= 180_000)) {
    throw invalid(`silenceMs must be from 300 to 180000: got ${silenceMs}`);
  }
}

function invalid(message: string): RaftError {
  return new RaftError("invalid_options", message);
}
