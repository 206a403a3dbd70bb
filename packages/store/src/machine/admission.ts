// The reserve of locks and jobs comes on top of the limit, so it takes no memory from users' keys. New windows
// of rate limits are accepted because the leader drops those beyond their budget, which is what other keys have
// left plus one reserve, and at most a quarter of the limit. None of this applies to the alarm `NOSPACE`: as in
// etcd, its quota includes the history, which every put enlarges.
import { decodeStoreCommand, isReserved, mayGrow, type Step } from "../format/command.ts";
import { definitionOf } from "../format/steps.ts";
import { byteStringOf } from "../model/bytes.ts";
import { historyDefault } from "../model/limits.ts";
import { Growth } from "../state/growth.ts";
import type { State } from "../state/state.ts";

// What a leader accepts although its memory is full. Nothing here affects how an entry is applied, so members
// may differ in these rules. See docs/internals/store.md.

/** How much memory a member allows its state, in bytes. */
export interface MemoryBudget {
  /** How much the state may still grow. This is negative if the state is above its limit. */
  headroomBytes(): number;
  /** How much locks, leaders and jobs may take together, however full the memory is. */
  reserveBytes(): number;
  /** How much the windows of rate limits may take before the leader drops some. */
  windowBytesMax(): number;
}

/** The budget of a state machine that belongs to no member of a store, so that nobody drops windows. */
export const noBudget: MemoryBudget = {
  headroomBytes: () => 0,
  reserveBytes: () => 0,
  windowBytesMax: () => 0,
};

/** By how many reserves a state may exceed its limit before commands are admitted one at a time. */
const overdraftReserves = 3;

/** Whether a command adds only keys and leases of locks, leaders and jobs, and these fit into their reserve. */
export function fitsReserve(state: State, budget: MemoryBudget, bytes: Uint8Array): boolean {
  if (state.reservedBytes + bytes.length > budget.reserveBytes()) return false;
  const command = decodeStoreCommand(bytes, "views");
  return command.kind === "steps" && command.steps.every((one) => isReserved(one) || !mayGrow(one));
}

/** See `StateMachine.fitsWhenFull`. */
export function fitsWhenFull(
  state: State,
  budget: MemoryBudget,
  bytes: Uint8Array,
  pendingBytes: number,
): boolean | "wait" {
  const command = decodeStoreCommand(bytes, "views");
  // Writes that are judged apart may count on the same memory, as when several replace one key by others.
  // That risk is taken only while the state is near its limit.
  const overdraftBytes = 2 * (pendingBytes + bytes.length) - budget.headroomBytes();
  const isStrict = overdraftBytes > overdraftReserves * budget.reserveBytes();
  const together = new Growth(state);
  const fits =
    command.kind === "put"
      ? !together.mayAdd({ kind: "put", key: byteStringOf(command.key), value: command.value })
      : command.kind === "steps" &&
        !command.steps.some((one) =>
          addsMemory(state, budget, one, isStrict ? together : undefined),
        );
  if (!fits) return false;
  // Windows are dropped only after they have exceeded their budget, and may arrive faster than they go.
  const surplusBytes = state.windowBytes - budget.windowBytesMax();
  if (budget !== noBudget && surplusBytes > budget.reserveBytes()) return "wait";
  if (!isStrict) return true;
  // A history of more than ordinary size counts as memory, and keeps the values that are replaced.
  if (Math.min(state.historyBytes, state.limits.bytesMax) > historyDefault.bytesMax) return false;
  const isIndependent =
    command.kind === "steps" &&
    command.steps.every((one) => definitionOf(one).demand.isIndependent === true || !mayGrow(one));
  return isIndependent || pendingBytes === 0 || "wait";
}

/** Whether `step` may add memory to `state`, other than a window, for which others can be dropped. */
export function addsMemory(
  state: State,
  budget: MemoryBudget,
  step: Step,
  growth: Growth = new Growth(state),
): boolean {
  const canDropWindows = state.format > 3 && budget !== noBudget;
  return mayGrow(step) && definitionOf(step).demand.addsMemory(step, growth, canDropWindows);
}
