import { RaftError } from "@quorate/core";
import { AccessError, type AccessErrorCode, accessErrorCodes } from "../model/access-error.ts";
import { CompactedError } from "../model/compacted-error.ts";
import type { Incremented } from "../model/counter.ts";
import type { Revision } from "../model/keys.ts";
import { adminBytesMax, resultBytesMax } from "../model/limits.ts";
import type { OperationResult } from "../model/operations.ts";
import { operationResultFrom, writeOperationResult } from "./operation.ts";
import { leaseIdFrom, malformed, optionalSignedFrom, type Reader, readerOf } from "./reader.ts";
import type { Writer } from "./writer.ts";

/**
 * The codes of the errors with which a step can fail. A result holds only the code and no message,
 * because the bytes of a result must never change.
 */
const errorCodes = [
  "compacted",
  "future_revision",
  "key_not_found",
  "lease_not_found",
  "lease_exists",
  "too_large",
  "unsupported_version",
  "quota_exceeded",
  "corrupt",
] as const;

const failures = [...errorCodes, ...accessErrorCodes];

/**
 * The outcome of a step that failed and changed nothing. `revision` is the revision of the store
 * or, for the code `compacted`, the compacted revision.
 */
export interface StepFailure {
  readonly kind: "failed";
  readonly revision: Revision;
  readonly code: (typeof errorCodes)[number] | AccessErrorCode;
}

/** The outcome of a step, with the revision of the store after it. */
export type StepOutcome =
  | { readonly kind: "done"; readonly revision: Revision }
  | { readonly kind: "written"; readonly revision: Revision; readonly result: OperationResult }
  | { readonly kind: "counted"; readonly revision: Revision; readonly result: Incremented }
  | StepFailure;

const kinds = ["done", "written", "failed", "counted"] as const;

/** Adds the result of a step to that of its command in `writer`, or begins one with it. */
export function writeStepOutcome(writer: Writer, result: StepOutcome): void {
  if (writer.length === 0) writer.number(2).number(2);
  writer.number(kinds.indexOf(result.kind)).number(result.revision);
  if (result.kind === "written") writeOperationResult(writer, result.result);
  else if (result.kind === "failed") writer.number(failures.indexOf(result.code));
  else if (result.kind === "counted") writeIncremented(writer, result.result);
}

function writeIncremented(writer: Writer, result: Incremented): void {
  const { succeeded, value, lease, isNewLease } = result;
  writer.flag(succeeded).optionalSigned(value).lease(lease).flag(isNewLease);
}

function incrementedFrom(reader: Reader): Incremented {
  return {
    succeeded: reader.flag(),
    value: optionalSignedFrom(reader),
    lease: leaseIdFrom(reader),
    isNewLease: reader.flag(),
  };
}

/** The results of the steps of a command. Throws `malformed`. */
export function decodeStoreResult(bytes: Uint8Array): StepOutcome[] {
  const reader = readerOf(bytes);
  if (reader.fixed(2) !== 0x0202) throw malformed("this is not the result of steps");
  return reader.rest((): StepOutcome => {
    const kind = reader.choice(kinds);
    const revision = reader.number();
    if (kind === "written") return { kind, revision, result: operationResultFrom(reader) };
    if (kind === "counted") return { kind, revision, result: incrementedFrom(reader) };
    return kind === "done" ? { kind, revision } : { kind, revision, code: reader.choice(failures) };
  });
}

/** How a result tells of `error`; undefined if it cannot be the outcome of a step. */
export function failureOf(error: unknown): StepFailure["code"] | undefined {
  if (error instanceof AccessError) return error.flaw;
  return errorCodes.find((code) => error instanceof RaftError && error.code === code);
}

/** Why a plain put or delete with this result was refused; undefined if it was not. Never throws. */
export function refusalOfPlain(result: Uint8Array): RaftError | undefined {
  if (result[0] !== 2 || result[1] !== 2 || result[2] !== kinds.indexOf("failed")) return undefined;
  const code = failures[result.at(-1) ?? -1];
  return code && errorOf({ kind: "failed", revision: 0, code });
}

/** What the caller of a step is told. */
export function errorOf({ code, revision }: StepFailure, restoredRevision?: Revision): RaftError {
  if (code === "compacted") return new CompactedError(revision, revision === restoredRevision);
  if (isAccessErrorCode(code)) return new AccessError(code);
  const reasons = {
    future_revision: `the store is only at revision ${revision}`,
    key_not_found: "a key whose value or lease was to be kept does not exist",
    lease_not_found: "the lease has expired, or was revoked: take a new one",
    lease_exists: "there already is a lease with this id",
    too_large:
      `the write would return more than ${resultBytesMax} bytes: ask for less, or list the keys ` +
      `(users, roles and notes may have ${adminBytesMax} bytes)`,
    quota_exceeded: "the store is over its quota: delete keys, compact, and clear the alarm",
    corrupt:
      "an alarm says that the store is corrupt: replace the member that it names, and clear it",
    unsupported_version: "the group still uses format 1: upgrade all its members",
  };
  return new RaftError(code, reasons[code]);
}

function isAccessErrorCode(code: string): code is AccessErrorCode {
  return accessErrorCodes.some((problem) => problem === code);
}
