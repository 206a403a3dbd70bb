import type { Entry } from "@quorate/core";
import {
  decodeSessionCommand,
  type DurableSnapshots,
  type MemorySnapshots,
  type StateMachine,
} from "@quorate/runtime";

/** A method of a state machine, or of its snapshots, that a fault can strike. */
export type MachineMethod = "apply" | "query" | "digest" | "save" | "pin" | "restore";

/**
 * Runs before each call of a state machine. If it throws, the call fails. If it returns a promise, the call
 * waits for that, except for `save`, which cannot wait. Only `apply` has `entries`.
 */
export type Interceptor = (
  method: MachineMethod,
  entries: readonly Entry[],
) => Promise<void> | undefined;

/** Returns `machine` with `intercept` before its calls. A call that need not wait stays synchronous. */
export function intercepted<Query, Answer>(
  machine: StateMachine<Query, Answer>,
  intercept: Interceptor,
): StateMachine<Query, Answer> {
  const digest = machine.digest?.bind(machine);
  return {
    apply: (entries) => after(intercept("apply", entries), () => machine.apply(entries)),
    query: (query) => after(intercept("query", []), () => machine.query(query)),
    ...(digest !== undefined && { digest: () => after(intercept("digest", []), digest) }),
    snapshots: machine.snapshots && interceptedSnapshots(machine.snapshots, intercept),
  };
}

/** The error of a call that a fault has failed. */
export class InjectedFailure extends Error {}

/**
 * Lets the replica see that the state machine inside the wrappers knows sessions. Until it has seen that, a
 * replica gives each opening of a session a call of its own, and skips the command if that call fails.
 */
export function showSessions(entries: readonly Entry[]): void {
  for (const { data } of entries) decodeSessionCommand(data);
}

/** Throws the error with which an interceptor fails a call that has these `entries`. */
export function failOnPurpose(entries: readonly Entry[]): never {
  showSessions(entries);
  throw new InjectedFailure("this state machine fails on purpose");
}

function interceptedSnapshots(
  snapshots: MemorySnapshots | DurableSnapshots,
  intercept: Interceptor,
): MemorySnapshots | DurableSnapshots {
  if (snapshots.kind === "memory") {
    return {
      kind: "memory",
      save: () => {
        void intercept("save", []);
        return snapshots.save();
      },
      restore: (chunks) =>
        Promise.resolve(after(intercept("restore", []), () => snapshots.restore(chunks))),
    };
  }
  return {
    kind: "durable",
    appliedIndex: () => snapshots.appliedIndex(),
    pin: () => Promise.resolve(after(intercept("pin", []), () => snapshots.pin())),
    restore: (chunks, index) =>
      Promise.resolve(after(intercept("restore", []), () => snapshots.restore(chunks, index))),
  };
}

function after<T>(wait: Promise<void> | undefined, call: () => T | Promise<T>): T | Promise<T> {
  return wait === undefined ? call() : wait.then(call);
}
