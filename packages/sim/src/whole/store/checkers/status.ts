import type { LogIndex, NodeId } from "@quorate/core";
import type { StoreMachine, StoreStatus } from "@quorate/store";
import { Violation } from "../../../checking/checker.ts";
import { historyOf } from "../model/command.ts";
import type { State } from "../model/state.ts";
import { textOf } from "./call.ts";

/** The part of a member's status that follows from its state. */
type Figures = Omit<StoreStatus, "format" | "watchCount"> & {
  readonly format: Pick<StoreStatus["format"], "used">;
};

/** I18: a member that has applied the same entries as the model has the same figures. */
export function checkStatus(node: NodeId, status: Figures, state: State): void {
  const windows = status.windows && { ...status.windows, bytes: undefined };
  const told = textOf({ ...status, windows, format: status.format.used, watchCount: undefined });
  const count = state.implicit.filter(({ isWindow }) => isWindow).length;
  const expected = textOf({
    format: state.format,
    revision: state.revision,
    compactedRevision: state.compactedRevision,
    keyCount: state.keys.length,
    leaseCount: state.leases.length,
    windows: state.format > 3 ? { count, droppedCount: state.droppedCount } : undefined,
    history: Object.assign(historyOf(state), state.limits),
  });
  if (told !== expected) {
    throw new Violation("I18", `node ${node} has ${told}, and not ${expected}`);
  }
}

/** Verifying reads the whole state, so members take turns: each does it at one in so many indexes. */
const indexesPerTurn = 16;

/** Lets the machine of `node`, which has applied the entries up to `index`, assert its own invariants. */
export function verifyInTurn(node: NodeId, machine: StoreMachine, index: LogIndex): void {
  if (index % indexesPerTurn === node % indexesPerTurn) machine.verify();
}
