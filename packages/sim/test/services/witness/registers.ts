import { replicatedOn } from "@quorate/typed";
import type { App } from "../../../src/whole/apps/app.ts";
import type { AppCall, CallRecord } from "../../../src/whole/apps/call.ts";
import { checkKvHistory, encodeCommand, keyCount, kvApp } from "../../../src/whole/apps/kv-app.ts";
import { valueText } from "../../../src/whole/apps/same-value.ts";
import { SkewedClock, trueRatePerMille } from "../../../src/whole/ports/skewed-clock.ts";
import { Timeline } from "../../../src/whole/ports/timeline.ts";
import { Trace } from "../../../src/engine/trace.ts";

// From seed 100 on, the members run typed state in a quarter of the runs.

/** What the members beside a witness run, and the calls that episodes make besides those of its workload. */
export interface Registers {
  readonly app: App<unknown, unknown>;
  /** A command that writes `value`, and has `padding` more bytes than it needs. */
  put(value: number, padding: number): Uint8Array;
  /** A linearizable read. */
  readonly get: AppCall<unknown>;
  /** Searches for an order of the calls without the log. Throws a `Violation` if there is none. */
  checkHistory?(records: readonly CallRecord<unknown, unknown>[]): void;
}

/** The registers as a state machine over bytes. */
export function plainRegisters(): Registers {
  return {
    app: kvApp,
    put: (value, padding) => encodeCommand({ kind: "put", key: 0, expected: 0, value }, padding),
    get: { kind: "read", query: { key: 0 } },
    checkHistory: checkKvHistory,
  };
}

/** The registers as typed state, whose members ask each other which commands they have. */
export function typedRegisters(): Registers {
  // Only the calls of `on` use the clock, and the simulator makes none.
  const life = { node: 0, isAlive: false, isPaused: false };
  const clock = new SkewedClock(new Timeline(new Trace(undefined)), life, 0, trueRatePerMille);
  const platform = { clock, isDevelopment: false, findImpurity: () => undefined, warn() {} };
  const { newStateMachine, calls } = replicatedOn(platform, {
    initial: () => ({ values: new Map<number, number>() }),
    commands: {
      put({ values }, key: number, value: number, _padding: Uint8Array) {
        const before = values.get(key) ?? 0;
        values.set(key, value);
        return before;
      },
    },
    queries: { get: ({ values }, key: number) => values.get(key) ?? 0 },
  });
  const keys = Array.from({ length: keyCount }, (_, key) => key);
  return {
    app: {
      stateMachine: () => newStateMachine(),
      workload: (draw, number) =>
        draw.chance(450)
          ? calls.get(draw.pick(keys))
          : calls.put(draw.pick(keys), number, new Uint8Array(draw.pick([0, 0, 20, 200]))),
      fingerprint: (machine) => valueText(keys.map((key) => machine.query(calls.get(key).query))),
    },
    put: (value, padding) => calls.put(0, value, new Uint8Array(padding)).command,
    get: calls.get(0),
  };
}
