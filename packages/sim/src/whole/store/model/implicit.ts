import type { EntryId, LogIndex } from "@quorate/core";
import type { LeaseId, Operation, Step } from "@quorate/store";
import type { State } from "./state.ts";
import { NaiveTransaction, writesOf } from "./transaction.ts";

/** A step that concerns the group's clock. */
type TimeStep = Extract<Step, { kind: "clock" | "date" | "expire-keys" | "drop-windows" }>;

/** The state after a step that concerns the group's clock. Each key that ends has a revision of its own. */
export function afterTimeStep(
  state: State,
  step: TimeStep,
  { term, index }: EntryId,
  withinLimits: (state: State) => State,
): State {
  if (step.kind === "clock") {
    const counts = step.term === term && step.epoch === state.epoch;
    return counts ? { ...state, clock: { index, timeMs: step.checkpoint.ageMs } } : state;
  }
  if (state.clock?.index !== index) return state;
  if (step.kind === "date") {
    const implicit = state.implicit.map((one) => {
      const isMeant =
        one.endsAt === Infinity && step.first <= one.number && one.number <= step.last;
      return isMeant ? { ...one, endsAt: step.startMs + one.lease.ttlMs } : one;
    });
    return { ...state, implicit };
  }
  const isDrop = step.kind === "drop-windows";
  const due = state.implicit
    .filter(({ endsAt, isWindow }) => endsAt <= step.untilMs && (isWindow || !isDrop))
    .slice(0, step.countMax);
  const after = due.reduce((now, { lease }) => withinLimits(without(now, lease.id, index)), state);
  return isDrop ? { ...after, droppedCount: after.droppedCount + due.length } : after;
}

/** The state in which the lease `id` is a granted one, if it was implicit. */
export function promoted(state: State, id: LeaseId): State {
  const implicit = state.implicit.filter(({ lease }) => lease.id !== id);
  if (implicit.length === state.implicit.length) return state;
  const grantCount = state.grantCount + 1;
  return { ...state, implicit, grantCount, serials: new Map(state.serials).set(id, grantCount) };
}

/** The state in which all leases that the puts of `operation` name are granted ones. */
export function promotedFor(state: State, operation: Operation): State {
  const ids = writesOf(operation).map((write) => (write.kind === "put" && write.lease) || "");
  return ids.reduce(promoted, state);
}

/** The state without the lease `id` and its keys. */
export function without(state: State, id: LeaseId, index: LogIndex): State {
  const transaction = new NaiveTransaction(state, index);
  transaction.delete((key) => key.lease === id);
  return { ...transaction.state, leases: state.leases.filter((lease) => lease.id !== id) };
}
