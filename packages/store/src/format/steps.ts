// Every kind of step is defined here, except for its effect, which is in machine/applier.ts.
import type { LogIndex, Term } from "@quorate/core";
import { checkAdminChange } from "../admin/checks.ts";
import { checkCaller, checkRoot } from "../admin/rights.ts";
import type { AccessRules, AdminChange, Caller } from "../model/admin.ts";
import type { Increment } from "../model/counter.ts";
import type { LeaseId, Revision } from "../model/keys.ts";
import { endedKeyCountMax, groupTimeMsMax, type HistoryLimits } from "../model/limits.ts";
import {
  isSeries,
  mayOverlap,
  mayPut,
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
import type { Growth } from "../state/growth.ts";
import { guardLease, guardOperation } from "../state/guard.ts";
import { type Checkpoint, emitCheckpoint, type View } from "../state/view.ts";
import type { TimeSlicer, Work } from "../tree/work.ts";
import { adminChangeFrom, writeAdminChange } from "./admin.ts";
import { checkpointFrom } from "./lease.ts";
import { operationFrom, transactionFrom, writeOperation } from "./operation.ts";
import { leaseIdFrom, optionalSignedFrom, type Reader, signedFrom, stringFrom } from "./reader.ts";
import type { Writer } from "./writer.ts";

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

type Of<Kind> = Action & { readonly kind: Kind };

/** How the fields of a step are checked, written and read. */
interface Codec<Step> {
  /** Throws `invalid_argument` or `too_large`. It runs before a step is written, and after it is read. */
  check(step: Step): void;
  write(writer: Writer, step: Step): void;
  /** `format` is that of the command. Throws `malformed`. */
  read(reader: Reader, format: number): Step;
}

/** What a caller needs for a step while access is controlled. Both checks throw an `AccessError`. */
interface Rights<Step> {
  checkUser?(rules: AccessRules, caller: Caller): void;
  checkKeys?(view: View, caller: Caller, step: Step, slicer: TimeSlicer): Work;
}

/** How a step affects the memory of the state, which decides whether a full store accepts it. */
interface Demand<Step> {
  /** Whether the step makes some state larger. An alarm for space refuses such a step. */
  mayGrow(step: Step): boolean;
  /** Whether a step that may grow adds memory to the state of `growth`. A full store then refuses it. */
  addsMemory(step: Step, growth: Growth, canDropWindows: boolean): boolean;
  /** Whether the step concerns only locks, leaders or jobs, which may use the reserve. */
  isReserved?(step: Step): boolean;
  /** Whether the step never counts on memory that another write frees, and so need not wait for others. */
  readonly isIndependent?: boolean;
}

interface Rules<Step> {
  /** The number with which the step begins in a command. See FORMAT.md. */
  readonly code: number;
  /** The oldest format that has this code. A released format gains no code. */
  readonly format: number;
  readonly rights: Rights<Step>;
  readonly demand: Demand<Step>;
}

type Definition<Step> = Rules<Step> & Codec<Step>;

const noMemory: Demand<Action> = { mayGrow: () => false, addsMemory: () => false };

/** The rules of a step that maintains the store: it needs `root`, and adds no data. */
function upkeep({ code, format }: Pick<Rules<Action>, "code" | "format">): Rules<Action> {
  return { code, format, rights: { checkUser: checkRoot }, demand: noMemory };
}

const steps: { readonly [Kind in Action["kind"]]: Definition<Of<Kind>> } = {
  write: {
    code: 0x04,
    format: 2,
    check: ({ operation }) => checkOperation(operation),
    write: (writer, { operation }) => writeOperation(writer, operation),
    read: (reader, format) => ({ kind: "write", operation: operationFrom(reader, format) }),
    rights: {
      checkKeys: (view, caller, step, slicer) =>
        guardOperation(view, caller, step.operation, slicer),
    },
    demand: {
      mayGrow: ({ operation }) => mayPut(operation),
      addsMemory: ({ operation }, growth) => growth.mayAdd(operation),
      isReserved: ({ operation }) => isReservedOperation(operation),
    },
  },
  increment: {
    code: 0x12,
    format: 3,
    check: checkIncrement,
    write(writer, step) {
      const { key, by, ttlMs = 0, max, min, restarts } = step;
      writer.bytes(key).signed(by).number(ttlMs).optionalSigned(max);
      if (isBounded(step)) writer.optionalSigned(min).flag(restarts);
    },
    read: (reader) => incrementFrom(reader, false),
    rights: {
      // It changes the key and tells its value, as this put does.
      checkKeys: (view, caller, { key }, slicer) =>
        guardOperation(view, caller, { kind: "put", key, value: "", previous: true }, slicer),
    },
    demand: {
      mayGrow: () => true,
      addsMemory(step, growth, canDropWindows) {
        const isWindow = step.ttlMs !== undefined && step.max !== undefined;
        return !(isWindow && canDropWindows) && growth.mayCreate(step);
      },
      // If the hits of rate limits waited, locks would queue behind them.
      isIndependent: true,
    },
  },
  grant: {
    code: 0x07,
    format: 2,
    check: ({ id, ttlMs }) => checkGrant(id, ttlMs),
    write: (writer, { id, ttlMs }) => writer.lease(id).number(ttlMs),
    read: (reader) => ({ kind: "grant", id: leaseIdFrom(reader), ttlMs: reader.number() }),
    rights: { checkUser: checkCaller },
    demand: {
      mayGrow: () => true,
      addsMemory: () => true,
      isReserved: ({ id }) => isReservedLease(id),
    },
  },
  revoke: {
    code: 0x08,
    format: 2,
    ...leaseCodec("revoke"),
    rights: {
      checkUser: checkCaller,
      checkKeys: (view, caller, { id }, slicer) => guardLease(view, caller, "write", id, slicer),
    },
    demand: noMemory,
  },
  upgrade: {
    ...upkeep({ code: 0x03, format: 2 }),
    ...limitsCodec("upgrade"),
    read: (reader, format) => ({
      kind: "upgrade",
      limits: limitsFrom(reader),
      ...(format > 2 && { format }),
    }),
  },
  compact: {
    ...upkeep({ code: 0x05, format: 2 }),
    check: ({ revision }) => checkWhole("revision", revision),
    write: (writer, { revision }) => writer.number(revision),
    read: (reader) => ({ kind: "compact", revision: reader.number() }),
  },
  "limit-history": { ...upkeep({ code: 0x06, format: 2 }), ...limitsCodec("limit-history") },
  expire: {
    ...upkeep({ code: 0x09, format: 2 }),
    check: ({ id }) => checkLeaseId(id),
    write: (writer, { id, serial, term }) => writer.lease(id).number(serial).number(term),
    read: (reader) => ({ kind: "expire", ...grantFrom(reader) }),
  },
  administer: {
    ...upkeep({ code: 0x0a, format: 2 }),
    check: ({ change }) => checkAdminChange(change),
    write: (writer, { change }) => writeAdminChange(writer, change),
    read: (reader) => ({ kind: "administer", change: adminChangeFrom(reader) }),
  },
  checkpoint: {
    ...upkeep({ code: 0x0c, format: 3 }),
    check: ({ id }) => checkLeaseId(id),
    write: (writer, { id, serial, term, checkpoint }) =>
      emitCheckpoint(checkpoint, writer.lease(id).number(serial).number(term)),
    read: (reader) => ({
      kind: "checkpoint",
      ...grantFrom(reader),
      checkpoint: checkpointFrom(reader),
    }),
  },
  renewed: { ...upkeep({ code: 0x0d, format: 3 }), ...leaseCodec("renewed") },
  unheld: { ...upkeep({ code: 0x0e, format: 3 }), ...leaseCodec("unheld") },
  bump: {
    ...upkeep({ code: 0x0f, format: 3 }),
    check({ index, wallMs }) {
      checkWhole("index", index, 1);
      checkWhole("wallMs", wallMs);
    },
    write: (writer, { index, wallMs }) => writer.number(index).number(wallMs),
    read: (reader) => ({ kind: "bump", index: reader.number(), wallMs: reader.number() }),
  },
  clock: {
    ...upkeep({ code: 0x14, format: 4 }),
    check: ({ checkpoint }) => checkWhole("the time", checkpoint.ageMs, 0, groupTimeMsMax),
    write: (writer, { term, epoch, checkpoint }) =>
      emitCheckpoint(checkpoint, writer.number(term).number(epoch)),
    read: (reader) => ({
      kind: "clock",
      term: reader.number(),
      epoch: reader.number(),
      checkpoint: checkpointFrom(reader),
    }),
  },
  date: {
    ...upkeep({ code: 0x15, format: 4 }),
    check: ({ startMs }) => checkWhole("the time", startMs, 0, groupTimeMsMax),
    write: (writer, { first, last, startMs }) => writer.number(first).number(last).number(startMs),
    read: (reader) => ({
      kind: "date",
      first: reader.number(),
      last: reader.number(),
      startMs: reader.number(),
    }),
  },
  "expire-keys": { ...upkeep({ code: 0x16, format: 4 }), ...endingCodec("expire-keys") },
  "drop-windows": { ...upkeep({ code: 0x17, format: 4 }), ...endingCodec("drop-windows") },
  promote: { ...upkeep({ code: 0x18, format: 4 }), ...leaseCodec("promote") },
};

/** The steps that have another code if they use what a later format has added to their kind. */
const variants: Record<"overlapping" | "series" | "bounded", Definition<Action>> = {
  overlapping: {
    ...steps.write,
    code: 0x10,
    format: 3,
    read: (reader, format) => ({
      kind: "write",
      operation: overlapping(transactionFrom(reader, format)),
    }),
  },
  series: {
    ...steps.write,
    code: 0x11,
    format: 3,
    read: (reader, format) => ({
      kind: "write",
      operation: series(transactionFrom(reader, format)),
    }),
  },
  bounded: {
    ...steps.increment,
    code: 0x13,
    format: 4,
    read: (reader) => incrementFrom(reader, true),
  },
};

const definitions: readonly Definition<Action>[] = Object.values({ ...steps, ...variants });
/** Every code is below 128, since `isUnsupported` takes it for one byte. */
const byCode = Array.from({ length: 128 }, (_, code) =>
  definitions.find((one) => one.code === code),
);

/** Returns the definition of `step`, which need not have been checked. */
export function definitionOf(step: Action): Definition<Action> {
  const { kind } = step;
  if (kind === "increment") return isBounded(step) ? variants.bounded : steps.increment;
  if (kind !== "write") return steps[kind];
  const { operation } = step;
  if (operation?.kind !== "transaction") return steps.write;
  if (isSeries(operation)) return variants.series;
  return mayOverlap(operation) ? variants.overlapping : steps.write;
}

/** Returns the definition of the step that begins with `code`, if `format` has one. */
export function definitionIn(format: number, code: number): Definition<Action> | undefined {
  const definition = byCode[code];
  return definition !== undefined && definition.format <= format ? definition : undefined;
}

function leaseCodec<const Kind>(kind: Kind): Codec<{ kind: Kind; id: LeaseId }> {
  return {
    check: ({ id }) => checkLeaseId(id),
    write: (writer, { id }) => writer.lease(id),
    read: (reader) => ({ kind, id: leaseIdFrom(reader) }),
  };
}

function limitsCodec<const Kind>(kind: Kind): Codec<{ kind: Kind; limits: HistoryLimits }> {
  return {
    check: ({ limits }) => checkHistoryLimits(limits),
    write: (writer, { limits }) => writer.number(limits.countMax).number(limits.bytesMax),
    read: (reader) => ({ kind, limits: limitsFrom(reader) }),
  };
}

function endingCodec<const Kind>(
  kind: Kind,
): Codec<{ kind: Kind; untilMs: number; countMax: number }> {
  return {
    check: ({ countMax }) => checkWhole("countMax", countMax, 1, endedKeyCountMax),
    write: (writer, { untilMs, countMax }) => writer.number(untilMs).number(countMax),
    read: (reader) => ({ kind, untilMs: reader.number(), countMax: reader.number() }),
  };
}

function isBounded({ min, restarts }: Increment): boolean {
  return min !== undefined || restarts === true;
}

function incrementFrom(reader: Reader, isBoundedForm: boolean): Of<"increment"> {
  return {
    kind: "increment",
    key: stringFrom(reader),
    by: signedFrom(reader),
    ttlMs: reader.number() || undefined,
    max: optionalSignedFrom(reader),
    min: isBoundedForm ? optionalSignedFrom(reader) : undefined,
    restarts: (isBoundedForm && reader.flag()) || undefined,
  };
}

function grantFrom(reader: Reader): { id: LeaseId; serial: number; term: Term } {
  return { id: leaseIdFrom(reader), serial: reader.number(), term: reader.number() };
}

function limitsFrom(reader: Reader): HistoryLimits {
  return { countMax: reader.number(), bytesMax: reader.number() };
}
