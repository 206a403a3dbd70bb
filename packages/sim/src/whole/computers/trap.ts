import type { TrapKind, TrappedCall } from "../decisions/decision.ts";
import { changingCalls, type DiskCall } from "../ports/timed-disk.ts";

/** A trap that waits for a disk call. */
export interface Trap {
  readonly call: TrappedCall;
  skip: number;
  readonly trap: TrapKind;
  readonly downMs: number;
}

/** Removes the trap that `call` springs from `traps`, and returns it, if there is one. */
export function takeSprung(traps: Trap[], call: DiskCall): Trap | undefined {
  if (traps.length === 0 || !changingCalls.has(call)) return undefined;
  const place = traps.findIndex((trap) => trap.call === "any" || trap.call === call);
  const trap = traps[place];
  if (trap === undefined) return undefined;
  if (trap.skip > 0) {
    trap.skip -= 1;
    return undefined;
  }
  traps.splice(place, 1);
  return trap;
}
