import { RaftError } from "@quorate/core";
import { checkCallerFields } from "../admin/checks.ts";
import type { Caller } from "../model/admin.ts";
import { storeFormat } from "../model/limits.ts";
import { hasTtl } from "../model/operations.ts";
import { decodePlainCommand, type NoCommand, type PlainCommand } from "./plain.ts";
import { malformed, type Reader, readerOf, stringFrom, type ValueMode } from "./reader.ts";
import { type Action, definitionIn, definitionOf } from "./steps.ts";
import { Writer } from "./writer.ts";

/**
 * One step of a command, from format 2 on. Each step succeeds or fails independently, and has its
 * own revision.
 */
export type Step = Action & {
  /**
   * The caller whose rights are checked when the step is applied.
   *
   * @default no rights are checked, because the step comes from a member itself
   */
  readonly caller?: Caller | undefined;
};

/** What the bytes of an entry are to a store. */
export type StoreCommand =
  | PlainCommand
  | { readonly kind: "steps"; readonly steps: readonly Step[] }
  | NoCommand;

/** The code that puts a caller before a step. */
const callerCode = 0x0b;

/** Encodes one or more steps as a command. Throws as `checkStep` does. */
export function encodeStoreCommand(steps: readonly Step[]): Uint8Array {
  const writer = new Writer().number(Math.max(2, ...steps.map(formatOf)));
  for (const step of steps) writeStep(writer, checkStep(step));
  return writer.take();
}

/** The oldest format that has `step`. */
export function formatOf(step: Step): number {
  if (step.kind === "upgrade") return step.format ?? 2;
  if (step.kind === "write" && hasTtl(step.operation)) return 4;
  return definitionOf(step).format;
}

/** Returns `step`, or throws `invalid_argument` or `too_large`. */
export function checkStep(step: Step): Step {
  if (step.caller !== undefined) checkCallerFields(step.caller);
  definitionOf(step).check(step);
  return step;
}

/** Adds a step that has been checked to the command in `writer`, or begins one of its format with it. */
export function writeStep(writer: Writer, step: Step): void {
  if (writer.length === 0) writer.number(formatOf(step));
  const { caller } = step;
  if (caller !== undefined) writer.number(callerCode).bytes(caller.user).number(caller.since);
  const definition = definitionOf(step);
  definition.write(writer.number(definition.code), step);
}

/** Whether `bytes` begin like no command that this version knows, so that it would have to stop at them. */
export function isUnsupported(bytes: Uint8Array): boolean {
  const version = bytes[0] ?? 0;
  const code = bytes[1] ?? 0;
  if (version > storeFormat) return true;
  return version > 1 && code !== callerCode && definitionIn(version, code) === undefined;
}

/** Decodes a command of any format. Never throws. */
export function decodeStoreCommand(bytes: Uint8Array, mode?: ValueMode): StoreCommand {
  if ((bytes[0] ?? 0) < 2 || isUnsupported(bytes)) return decodePlainCommand(bytes);
  const reader = readerOf(bytes, mode);
  try {
    const format = reader.number();
    const steps = reader.rest(() => checkStep(stepFrom(reader, format)));
    return { kind: "steps", steps };
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    return { kind: "malformed", reason: error.reason };
  }
}

/** Whether `step` may make the state larger. */
export function mayGrow(step: Step): boolean {
  return definitionOf(step).demand.mayGrow(step);
}

/** Whether `step` concerns only locks, leaders or jobs, which may use the reserve of memory. */
export function isReserved(step: Step): boolean {
  return definitionOf(step).demand.isReserved?.(step) === true;
}

function stepFrom(reader: Reader, format: number, caller?: Caller): Step {
  const code = reader.number();
  if (code === callerCode) {
    if (caller !== undefined) throw malformed("a step has two callers");
    return stepFrom(reader, format, { user: stringFrom(reader), since: reader.number() });
  }
  const definition = definitionIn(format, code);
  if (definition === undefined) throw malformed("a step has an unknown kind");
  const step: Action & { caller?: Step["caller"] } = definition.read(reader, format);
  if (caller !== undefined) step.caller = caller;
  return step;
}
