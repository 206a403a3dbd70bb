import { type LogIndex, RaftError, type Term } from "@quorate/core";
import { checkAdminChange, checkCallerFields } from "../admin/checks.ts";
import type { AdminChange, Caller } from "../model/admin.ts";
import type { Increment } from "../model/counter.ts";
import type { LeaseId, Revision } from "../model/keys.ts";
import {
  endedKeyCountMax,
  groupTimeMsMax,
  type HistoryLimits,
  storeFormat,
} from "../model/limits.ts";
import {
  hasTtl,
  isSeries,
  mayOverlap,
  type Operation,
  overlapping,
  series,
} from "../model/operations.ts";
import { isReservedLease, isReservedOperation } from "../model/reserve.ts";
import {
  checkGrant,
  checkHistoryLimits,
  checkIncrement,
  checkLeaseId,
  checkOperation,
  checkWhole,
} from "../model/rules.ts";
import { type Checkpoint, pourCheckpoint } from "../state/view.ts";
import { adminChangeFrom, writeAdminChange } from "./admin.ts";
import { checkpointFrom } from "./lease.ts";
import { operationFrom, writeOperation } from "./operation.ts";
import { decodePlainCommand, type NoCommand, type PlainCommand } from "./plain.ts";
import {
  leaseIdFrom,
  malformed,
  type Reader,
  readerOf,
  signedFrom,
  stringFrom,
  type ValueMode,
} from "./reader.ts";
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

/** A step without its caller. */
export type Action =
  /**
   * Switches the group to `format`, by default 2, unless it already uses that format. The limits
   * apply if the group was at format 1.
   */
  | { readonly kind: "upgrade"; readonly limits: HistoryLimits; readonly format?: number }
  | { readonly kind: "write"; readonly operation: Operation }
  | ({ readonly kind: "increment" } & Increment)
  | { readonly kind: "compact"; readonly revision: Revision }
  | { readonly kind: "limit-history"; readonly limits: HistoryLimits }
  | { readonly kind: "grant"; readonly id: LeaseId; readonly ttlMs: number }
  | { readonly kind: "revoke"; readonly id: LeaseId }
  | { readonly kind: "administer"; readonly change: AdminChange }
  /**
   * Moves the revision ahead after the restore at `index`, unless that restore is already settled.
   */
  | { readonly kind: "bump"; readonly index: LogIndex; readonly wallMs: number }
  /**
   * Revokes the lease whose grant has the number `serial`. Has no effect unless the entry is of
   * `term`.
   */
  | { readonly kind: "expire"; readonly id: LeaseId; readonly serial: number; readonly term: Term }
  /**
   * Records the age of the lease whose grant has the number `serial`. Has no effect unless the
   * entry is of `term`.
   */
  | {
      readonly kind: "checkpoint";
      readonly id: LeaseId;
      readonly serial: number;
      readonly term: Term;
      readonly checkpoint: Checkpoint;
    }
  /**
   * `renewed` removes the checkpoint of a lease, and `unheld` records that nobody holds the lease.
   * Neither has an effect if the lease has ended.
   */
  | { readonly kind: "renewed" | "unheld"; readonly id: LeaseId }
  /**
   * A reading of the group's clock, whose time is the `ageMs` of `checkpoint`. It counts only in an entry
   * of `term`, in the group of `epoch`. The three steps below have no effect unless such a reading
   * comes before them in their command.
   */
  | {
      readonly kind: "clock";
      readonly term: Term;
      readonly epoch: Revision;
      readonly checkpoint: Checkpoint;
    }
  /** Lets the undated implicit leases with the numbers from `first` to `last` count from `startMs`. */
  | {
      readonly kind: "date";
      readonly first: number;
      readonly last: number;
      readonly startMs: number;
    }
  /** Deletes up to `countMax` keys, or windows, whose implicit leases end no later than `untilMs`. */
  | {
      readonly kind: "expire-keys" | "drop-windows";
      readonly untilMs: number;
      readonly countMax: number;
    }
  /** Turns an implicit lease into a granted one, which can be renewed. Has no effect on any other. */
  | { readonly kind: "promote"; readonly id: LeaseId };

/** What the bytes of an entry are to a store. */
export type StoreCommand =
  | PlainCommand
  | { readonly kind: "steps"; readonly steps: readonly Step[] }
  | NoCommand;

const kinds = [
  "upgrade",
  "write",
  "compact",
  "limit-history",
  "grant",
  "revoke",
  "expire",
  "administer",
  "caller",
  "checkpoint",
  "renewed",
  "unheld",
  "bump",
  "overlapping-write",
  "series-write",
  "increment",
  "bounded-increment",
  "clock",
  "date",
  "expire-keys",
  "drop-windows",
  "promote",
] as const;
const places = new Map(kinds.map((kind, place) => [kind, place]));
const writePlace = kinds.indexOf("write");
/** The first of them that format 2 lacks, and the first that format 3 lacks. */
const firstOfFormat3 = kinds.indexOf("checkpoint");
const firstOfFormat4 = kinds.indexOf("bounded-increment");
/** The number of the first of them. Those before it are the kinds of format 1. */
const firstKind = 3;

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
  return formatOfPlace(placeOf(step));
}

function formatOfPlace(place: number): number {
  if (place < firstOfFormat3) return 2;
  return place < firstOfFormat4 ? 3 : 4;
}

function isBounded({ min, restarts }: Increment): boolean {
  return min !== undefined || restarts === true;
}

function placeOf(step: Step): number {
  if (step.kind === "increment" && isBounded(step)) return firstOfFormat4;
  if (step.kind !== "write") return places.get(step.kind) ?? -1;
  const { operation } = step;
  if (operation.kind !== "transaction") return writePlace;
  if (isSeries(operation)) return kinds.indexOf("series-write");
  return mayOverlap(operation) ? kinds.indexOf("overlapping-write") : writePlace;
}

/** Returns `step`, or throws `invalid_argument` or `too_large`. */
export function checkStep(step: Step): Step {
  if (step.caller !== undefined) checkCallerFields(step.caller);
  switch (step.kind) {
    case "write":
      checkOperation(step.operation);
      break;
    case "increment":
      checkIncrement(step);
      break;
    case "upgrade":
    case "limit-history":
      checkHistoryLimits(step.limits);
      break;
    case "compact":
      checkWhole("revision", step.revision);
      break;
    case "bump":
      checkWhole("index", step.index, 1);
      checkWhole("wallMs", step.wallMs);
      break;
    case "grant":
      checkGrant(step.id, step.ttlMs);
      break;
    case "revoke":
    case "expire":
    case "checkpoint":
    case "renewed":
    case "unheld":
    case "promote":
      checkLeaseId(step.id);
      break;
    case "clock":
      checkWhole("the time", step.checkpoint.ageMs, 0, groupTimeMsMax);
      break;
    case "date":
      checkWhole("the time", step.startMs, 0, groupTimeMsMax);
      break;
    case "expire-keys":
    case "drop-windows":
      checkWhole("countMax", step.countMax, 1, endedKeyCountMax);
      break;
    case "administer":
      checkAdminChange(step.change);
      break;
  }
  return step;
}

/** Adds a step that has been checked to the command in `writer`, or begins one of its format with it. */
export function writeStep(writer: Writer, step: Step): void {
  if (writer.length === 0) writer.number(formatOf(step));
  if (step.caller !== undefined) {
    writer.number(firstKind + kinds.indexOf("caller"));
    writer.bytes(step.caller.user).number(step.caller.since);
  }
  writer.number(firstKind + placeOf(step));
  switch (step.kind) {
    case "write":
      writeOperation(writer, step.operation);
      break;
    case "increment":
      writeIncrement(writer, step);
      break;
    case "upgrade":
    case "limit-history":
      writer.number(step.limits.countMax).number(step.limits.bytesMax);
      break;
    case "compact":
      writer.number(step.revision);
      break;
    case "bump":
      writer.number(step.index).number(step.wallMs);
      break;
    case "grant":
      writer.lease(step.id).number(step.ttlMs);
      break;
    case "revoke":
    case "renewed":
    case "unheld":
    case "promote":
      writer.lease(step.id);
      break;
    case "clock":
      pourCheckpoint(step.checkpoint, writer.number(step.term).number(step.epoch));
      break;
    case "date":
      writer.number(step.first).number(step.last).number(step.startMs);
      break;
    case "expire-keys":
    case "drop-windows":
      writer.number(step.untilMs).number(step.countMax);
      break;
    case "checkpoint":
      pourCheckpoint(step.checkpoint, writer.lease(step.id).number(step.serial).number(step.term));
      break;
    case "expire":
      writer.lease(step.id).number(step.serial).number(step.term);
      break;
    case "administer":
      writeAdminChange(writer, step.change);
      break;
  }
}

function writeIncrement(writer: Writer, increment: Increment): void {
  const { key, by, ttlMs = 0, max, min, restarts } = increment;
  writer.bytes(key).signed(by).number(ttlMs);
  writeBound(writer, max);
  if (isBounded(increment)) writeBound(writer, min).flag(restarts);
}

function writeBound(writer: Writer, bound: number | undefined): Writer {
  writer.flag(bound !== undefined);
  return bound === undefined ? writer : writer.signed(bound);
}

/** Whether `bytes` begin like no command that this version knows, so that it would have to stop at them. */
export function isUnsupported(bytes: Uint8Array): boolean {
  const version = bytes[0] ?? 0;
  return version > storeFormat || (version > 1 && kindOf(bytes[1] ?? 0, version) === undefined);
}

function kindOf(number: number, format: number): (typeof kinds)[number] | undefined {
  const place = number - firstKind;
  return format < formatOfPlace(place) ? undefined : kinds[place];
}

/** Decodes a command of any format. Never throws. */
export function decodeStoreCommand(bytes: Uint8Array, mode?: ValueMode): StoreCommand {
  if ((bytes[0] ?? 0) < 2 || isUnsupported(bytes)) return decodePlainCommand(bytes);
  const reader = readerOf(bytes, mode);
  try {
    const format = reader.number();
    const steps = reader.rest(() => checkStep(stepFrom(reader, format)));
    if (format < 4 && steps.some((step) => step.kind === "write" && formatOf(step) > 3)) {
      throw malformed("a put with a time to live needs format 4");
    }
    return { kind: "steps", steps };
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    return { kind: "malformed", reason: error.reason };
  }
}

/** Whether `step` may make the state larger. */
export function mayGrow(step: Step | Operation): boolean {
  if (step.kind === "write") return mayGrow(step.operation);
  if (step.kind === "transaction") return step.success.some(mayGrow) || step.failure.some(mayGrow);
  return step.kind === "put" || step.kind === "grant" || step.kind === "increment";
}

/** Whether `step` concerns only locks, leaders or jobs, which may use the reserve of memory. */
export function isReserved(step: Step): boolean {
  if (step.kind === "write") return isReservedOperation(step.operation);
  return step.kind === "grant" && isReservedLease(step.id);
}

function stepFrom(reader: Reader, format: number, caller?: Caller): Step {
  const kind = kindOf(reader.number(), format);
  if (kind === undefined) throw malformed("a step has an unknown kind");
  if (kind === "write") return { kind, operation: operationFrom(reader), caller };
  if (kind === "increment" || kind === "bounded-increment") {
    return {
      kind: "increment",
      key: stringFrom(reader),
      by: signedFrom(reader),
      ttlMs: reader.number() || undefined,
      max: boundFrom(reader),
      min: kind === "increment" ? undefined : boundFrom(reader),
      restarts: kind === "increment" ? undefined : reader.flag() || undefined,
      caller,
    };
  }
  if (kind === "overlapping-write" || kind === "series-write") {
    const operation = operationFrom(reader);
    if (operation.kind !== "transaction") throw malformed("this step needs a transaction");
    const marked = kind === "series-write" ? series(operation) : overlapping(operation);
    return { kind: "write", operation: marked, caller };
  }
  if (kind === "upgrade" && format > 2) return { kind, limits: limitsFrom(reader), format, caller };
  if (kind !== "caller") return { caller, ...actionFrom(reader, kind) };
  if (caller !== undefined) throw malformed("a step has two callers");
  return stepFrom(reader, format, { user: stringFrom(reader), since: reader.number() });
}

function actionFrom(reader: Reader, kind: Exclude<Action["kind"], "write" | "increment">): Action {
  switch (kind) {
    case "administer":
      return { kind, change: adminChangeFrom(reader) };
    case "upgrade":
    case "limit-history":
      return { kind, limits: limitsFrom(reader) };
    case "compact":
      return { kind, revision: reader.number() };
    case "bump":
      return { kind, index: reader.number(), wallMs: reader.number() };
    case "grant":
      return { kind, id: leaseIdFrom(reader), ttlMs: reader.number() };
    case "revoke":
    case "renewed":
    case "unheld":
    case "promote":
      return { kind, id: leaseIdFrom(reader) };
    case "clock":
      return {
        kind,
        term: reader.number(),
        epoch: reader.number(),
        checkpoint: checkpointFrom(reader),
      };
    case "date":
      return { kind, first: reader.number(), last: reader.number(), startMs: reader.number() };
    case "expire-keys":
    case "drop-windows":
      return { kind, untilMs: reader.number(), countMax: reader.number() };
    case "checkpoint": {
      const grant = { id: leaseIdFrom(reader), serial: reader.number(), term: reader.number() };
      return { kind, ...grant, checkpoint: checkpointFrom(reader) };
    }
    case "expire":
      return { kind, id: leaseIdFrom(reader), serial: reader.number(), term: reader.number() };
  }
}

function boundFrom(reader: Reader): number | undefined {
  return reader.flag() ? signedFrom(reader) : undefined;
}

function limitsFrom(reader: Reader): HistoryLimits {
  return { countMax: reader.number(), bytesMax: reader.number() };
}
