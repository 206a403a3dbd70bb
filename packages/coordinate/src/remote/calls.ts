// The calls of a store that have one answer. Their protocol, proxies and handlers follow from this table.
import { checkCommandBytes } from "@quorate/runtime";
import {
  checkIncrement,
  checkOperation,
  checkRange,
  type GuardedStore,
  isLeaseId,
  isReservedLease,
  isReservedOperation,
  type Operation,
  valueBytesOf,
} from "@quorate/store";

/** The methods of a store that the table must have. */
export type PlainCalls = Required<Omit<GuardedStore, "scan" | "watch" | "close">>;

/** The arguments of a method that come before its options. */
export type Operands<Name extends keyof PlainCalls> =
  Required<Parameters<PlainCalls[Name]>> extends [...infer Leading, unknown] ? Leading : never;

/** How a call crosses a link. */
export interface CallRule<Given extends unknown[] = unknown[]> {
  readonly operandCount: Given["length"] & (1 | 2);
  /** The time of a `write` runs while it waits for the member. `shared` reads of a batch wait together. */
  readonly timing: "read" | "shared" | "write";
  /** The member checks every call. This refuses a very large first operand before it is copied there. */
  checkLarge?(operand: Given[0], commandBytesMax: number): void;
  /** Whether a write belongs to a lock, a leader or a job, which go on under overload. */
  isEssential?(this: void, operand: Given[0]): boolean;
}

const calls: { readonly [Name in keyof PlainCalls]: CallRule<Operands<Name>> } = {
  range: { operandCount: 1, timing: "shared", checkLarge: checkRange },
  read: { operandCount: 1, timing: "read", checkLarge: checkOperation },
  write: { operandCount: 1, timing: "write", checkLarge: checkWrite, isEssential: isReservedWrite },
  increment: { operandCount: 1, timing: "write", checkLarge: checkIncrement },
  compact: { operandCount: 1, timing: "write" },
  limitHistory: { operandCount: 1, timing: "write" },
  administer: { operandCount: 1, timing: "write" },
  grant: { operandCount: 2, timing: "write", isEssential: isReservedId },
  revoke: { operandCount: 1, timing: "write", isEssential: isReservedId },
  renew: { operandCount: 1, timing: "read" },
  lease: { operandCount: 1, timing: "read" },
  leases: { operandCount: 2, timing: "read" },
};

/** Returns an object that has a function for each call of the table. The caller vouches for their types. */
export function mapCalls<Made extends Record<keyof PlainCalls, unknown>>(
  make: (name: keyof PlainCalls, rule: CallRule) => (...args: never[]) => unknown,
): Made {
  // A copy has all its keys at once, which is faster than adding them. A server does this for each request.
  const made: Record<string, unknown> = { ...calls };
  let name: keyof PlainCalls;
  for (name in calls) made[name] = make(name, calls[name]);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the table has every name
  return made as Made;
}

function isReservedWrite(operation: Operation): boolean {
  checkOperation(operation);
  return isReservedOperation(operation);
}

function isReservedId(id: string): boolean {
  return isLeaseId(id) && isReservedLease(id);
}

function checkWrite(operation: Operation, commandBytesMax: number): void {
  checkOperation(operation);
  checkCommandBytes(valueBytesOf(operation), commandBytesMax);
}
