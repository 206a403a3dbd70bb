import type { EntryId, LogIndex } from "@quorate/core";
import {
  anonymous,
  byteStringOf,
  type Increment,
  type Incremented,
  isSeries,
  type Operation,
  type OperationResult,
  type PlainCommand,
  type Step,
} from "@quorate/store";
import { afterTimeStep, promoted, promotedFor, without } from "./implicit.ts";
import { NaiveRights } from "./rights.ts";
import { checkChange, rulesAfter } from "./rules.ts";
import { orRefusal, Refusal, type State } from "./state.ts";
import { isInvalid, NaiveTransaction } from "./transaction.ts";

/** What an entry, or a part of one, asks of the store. */
export type Command = Step | PlainCommand;

/** What a command has done. */
export interface Effect {
  readonly state: State;
  readonly result?: OperationResult | Incremented | undefined;
}

/** The specification of the store: what `command` does in an entry. Throws a `Refusal`. */
export function carryOut(state: State, command: Command, entry: EntryId): Effect {
  if (command.kind === "write" && isInvalid(command.operation)) {
    throw new Refusal("invalid_argument");
  }
  if (command.kind === "administer") checkChange(command.change);
  checkRights(state, command);
  if (command.kind === "write") {
    const ready = promotedFor(state, command.operation);
    const effect = orRefusal(() => write(ready, command.operation, entry.index));
    if (effect instanceof Refusal) throw Object.assign(effect, { state: ready });
    return effect;
  }
  if (command.kind === "increment") return increment(state, command, entry.index);
  return { state: withinLimits(stateAfter(state, command, entry)) };
}

function write(state: State, operation: Operation, index: LogIndex, isWindow = false): Effect {
  const transaction = new NaiveTransaction(state, index);
  transaction.makesWindows = isWindow;
  const result = transaction.run(operation);
  if (!isSeries(operation) || result.kind !== "transaction" || !result.succeeded) {
    return { state: withinLimits(transaction.state), result };
  }
  return {
    state: operation.success.reduce((now, put) => write(now, put, index).state, state),
    result,
  };
}

function increment(state: State, asked: Increment, index: LogIndex): Effect {
  const { key, by, min = -Infinity, max = Infinity, ttlMs, restarts } = asked;
  const { value: text = "0", lease = "" } = state.keys.find((each) => each.key === key) ?? {};
  const before = Number(text);
  const isCounter = String(before) === text && Number.isSafeInteger(before);
  const value = Number(isCounter ? BigInt(before) + BigInt(by) : NaN);
  if (!Number.isSafeInteger(value) || value > max || value < min) {
    const result = {
      succeeded: false,
      value: isCounter ? before : undefined,
      lease,
      isNewLease: false,
    };
    return { state, result };
  }
  const isNewLease = ttlMs !== undefined && (lease === "" || restarts === true);
  if (state.format > 3) {
    const timing = isNewLease ? { ttlMs } : { lease };
    const put = { kind: "put", key, value: String(value), ...timing } as const;
    const after = write(state, put, index, max !== Infinity).state;
    const id = after.keys.find((each) => each.key === key)?.lease ?? "";
    return { state: after, result: { succeeded: true, value, lease: id, isNewLease } };
  }
  const id = isNewLease ? ((0x7fn << 56n) | BigInt(state.revision + 1)).toString(16) : lease;
  const granted = isNewLease
    ? stateAfter(state, { kind: "grant", id, ttlMs }, { term: 0, index })
    : state;
  return {
    state: write(granted, { kind: "put", key, value: String(value), lease: id }, index).state,
    result: { succeeded: true, value, lease: id, isNewLease },
  };
}

/** A plain command cannot say who wants it. */
function checkRights(state: State, command: Command): void {
  const isPlain = command.kind === "put" || command.kind === "delete";
  const rights = new NaiveRights(state, isPlain ? anonymous : command.caller);
  if (command.kind === "write") rights.needOperation(command.operation);
  else if (command.kind === "increment") {
    rights.needOperation({ kind: "put", key: command.key, value: "", previous: true });
  } else if (command.kind === "revoke") rights.needLease("write", command.id);
  else if (command.kind !== "grant") rights.needRoot();
}

function stateAfter(
  state: State,
  command: Exclude<Command, { readonly kind: "write" | "increment" }>,
  { term, index }: EntryId,
): State {
  const lease = state.leases.find(({ id }) => "id" in command && id === command.id);
  switch (command.kind) {
    case "put":
    case "delete":
      return afterPlain(state, command, index);
    case "upgrade": {
      const { format = 2 } = command;
      if (state.format > 1) return format > state.format ? { ...state, format } : state;
      const { keys } = state;
      const revision = keys.length === 0 ? 1 : index;
      const moments = [{ revision, keys, changes: [] }];
      const compactedRevision = keys.length === 0 ? 0 : revision;
      return { ...state, format, limits: command.limits, revision, compactedRevision, moments };
    }
    case "compact":
      if (command.revision <= state.compactedRevision) throw new Refusal("compacted");
      if (command.revision > state.revision) throw new Refusal("future_revision");
      return { ...state, compactedRevision: command.revision };
    case "bump":
      return command.index > state.bumpedIndex
        ? afterBump(state, command.index, command.wallMs)
        : state;
    case "administer":
      return { ...state, rules: rulesAfter(state.rules, command.change) };
    case "limit-history":
      return { ...state, limits: command.limits };
    case "grant": {
      if (lease !== undefined) throw new Refusal("lease_exists");
      const serial = state.grantCount + 1;
      const leases = [...state.leases, { id: command.id, ttlMs: command.ttlMs }];
      const serials = new Map(state.serials).set(command.id, serial);
      return { ...state, leases, serials, grantCount: serial };
    }
    case "revoke":
      if (lease === undefined) throw new Refusal("lease_not_found");
      return without(promoted(state, lease.id), lease.id, index);
    case "expire": {
      const isMeant = lease !== undefined && state.serials.get(lease.id) === command.serial;
      return isMeant && term === command.term ? without(state, lease.id, index) : state;
    }
    case "promote":
      return promoted(state, command.id);
    case "clock":
    case "date":
    case "expire-keys":
    case "drop-windows":
      return afterTimeStep(state, command, { term, index }, withinLimits);
    // These change nothing but when a leader decides to expire a lease.
    case "checkpoint":
    case "renewed":
    case "unheld":
      return state;
  }
}

/** The revision leaps to the time of day in microseconds, or far ahead if it is already beyond that. */
function afterBump(state: State, bumpedIndex: LogIndex, wallMs: number): State {
  const revision =
    1000 * wallMs > state.revision
      ? 1000 * wallMs
      : state.revision + 2 ** 40 + 1000 * (wallMs % 2 ** 30);
  const isFounding = bumpedIndex === 1 && state.revision === 1 && state.grantCount === 0;
  const compactedRevision = isFounding ? state.compactedRevision : revision;
  const moments = [...state.moments, { revision, keys: state.keys, changes: [] }];
  return { ...state, revision, compactedRevision, moments, bumpedIndex, epoch: revision };
}

function afterPlain(state: State, command: PlainCommand, index: LogIndex): State {
  const transaction = new NaiveTransaction(state, index);
  transaction.run({ ...command, key: byteStringOf(command.key) });
  if (state.format > 1) return transaction.state;
  const keys = transaction.state.keys.map((key) => {
    return { ...key, createRevision: key.index, modRevision: key.index, version: 1 };
  });
  return { ...state, keys };
}

/** The results of `historyOf`, by the last moment of each state. A moment always follows the same others. */
const histories = new WeakMap<
  object,
  { count: number; bytes: number; compactedRevision: number }
>();

/** How much history a store has, as `HistoryLimits` counts it. */
export function historyOf({ moments, compactedRevision }: State): {
  readonly count: number;
  readonly bytes: number;
} {
  const place = moments.findLastIndex(
    (one) => histories.get(one)?.compactedRevision === compactedRevision,
  );
  const [counted, last] = [moments[place], moments.at(-1)];
  let { count, bytes } = (counted && histories.get(counted)) ?? { count: 0, bytes: 0 };
  for (const { revision, changes } of moments.slice(place + 1)) {
    if (revision < compactedRevision) continue;
    for (const { entry, previous } of changes) {
      count += 1;
      bytes += entry.key.length + (previous?.value.length ?? 0) + 256;
    }
  }
  if (last !== undefined) histories.set(last, { count, bytes, compactedRevision });
  return { count, bytes };
}

/** Drops the changes of the oldest revisions, but never those of the newest. */
function withinLimits(state: State): State {
  const { limits, moments, compactedRevision } = state;
  const { count, bytes } = historyOf(state);
  if (count <= limits.countMax && bytes <= limits.bytesMax) return state;
  const [, second] = moments.filter(
    ({ revision, changes }) => revision >= compactedRevision && changes.length > 0,
  );
  return second === undefined
    ? state
    : withinLimits({ ...state, compactedRevision: second.revision });
}
