import { type CallOptions, type Clock, Scope } from "@quorate/runtime";
import { Timeout } from "./timeout.ts";

/** The clock of a client, whose timers fire only after the sockets have been read. */
export const networkClock: Pick<Clock, "now" | "setTimer"> = {
  now: () => performance.now(),
  setTimer: (ms: number, callback: () => void) => new Timeout(ms, callback),
};

/** Starts a scope that waits for the network: it times out only after the sockets have been read. */
export function networkScope(signal?: CallOptions["signal"], timeoutMs?: number): Scope {
  return new Scope(networkClock, signal, timeoutMs);
}

/** Returns `options` for the next step of a call, with the whole milliseconds that `scope` has left. */
export function withTimeLeft<Options extends object>(
  scope: Scope,
  options: Options,
): Options & { readonly timeoutMs: number } {
  return { ...options, timeoutMs: Math.ceil(scope.leftMs) };
}
