// The member checks every call. But what is far too large must be refused before it is copied to the member.
import { asError, RaftError } from "@quorate/core";
import {
  checkIncrement,
  checkOperation,
  checkRange,
  type Operation,
  storedValueBytesMax,
} from "@quorate/store";
import { isLargerThan } from "../link/packing.ts";
import type { StoreProtocol } from "./protocol.ts";

type SubjectOf<Name extends keyof StoreProtocol> = Parameters<StoreProtocol[Name]>[1];

const checks: {
  readonly [Name in keyof StoreProtocol]?: (
    subject: SubjectOf<Name>,
    commandBytesMax: number,
  ) => void;
} = {
  range: checkRange,
  scan: ({ request }) => checkRange(request),
  watch: ({ request }) => checkRange(request),
  increment: checkIncrement,
  read: checkOperation,
  write(operation, commandBytesMax) {
    checkOperation(operation);
    checkCommandBytes(valueBytesOf(operation), commandBytesMax);
  },
};

/** Returns the member's refusal if the `subject` of the call `name` is very large and invalid. */
export function checkIfLarge<Name extends keyof StoreProtocol>(
  name: Name,
  subject: SubjectOf<Name>,
  commandBytesMax: number,
): Error | undefined {
  try {
    if (isLargerThan(storedValueBytesMax, subject)) checks[name]?.(subject, commandBytesMax);
    return undefined;
  } catch (error) {
    return asError(error);
  }
}

/** Throws `too_large` for a command that is known to have at least `bytes`, if those are too many. */
export function checkCommandBytes(bytes: number, bytesMax: number): void {
  if (bytes > bytesMax) {
    const message = `a command must have at most ${bytesMax} bytes: got ${bytes} or more`;
    throw new RaftError("too_large", message);
  }
}

function valueBytesOf(operation: Operation): number {
  if (operation.kind === "put") return operation.value.length;
  if (operation.kind !== "transaction") return 0;
  let bytes = 0;
  for (const one of operation.comparisons) if (one.target === "value") bytes += one.operand.length;
  for (const inner of [...operation.success, ...operation.failure]) bytes += valueBytesOf(inner);
  return bytes;
}
