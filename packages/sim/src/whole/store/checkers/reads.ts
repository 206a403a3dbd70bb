import { RaftError } from "@quorate/core";
import type {
  LeaseId,
  Operation,
  RangeRequest,
  RawPage,
  ScanRequest,
  StoreReadOptions,
} from "@quorate/store";
import { Violation } from "../../../checking/checker.ts";
import { rangeOf } from "../model/range.ts";
import type { ReferenceStore } from "../model/reference-store.ts";
import { orRefusal, type State } from "../model/state.ts";
import { NaiveTransaction } from "../model/transaction.ts";
import { agrees, type Called, textOf, verdicts } from "./call.ts";

/** The states in which a read that ends now may have been answered. */
export function statesFor(
  reference: ReferenceStore,
  called: Called,
  options: StoreReadOptions,
): readonly State[] {
  const { consistency, atLeast = 0, stalenessMsMax = Infinity } = options;
  const place =
    consistency === "local"
      ? reference.steps.filter(({ time }) => time.worldMs < called.worldMs - stalenessMsMax).length
      : called.place;
  const states = reference.statesSince(place);
  return states.filter(({ revision }) => revision >= atLeast);
}

/** I18: a read was told what the model says in one of `states`. */
function checkRead(
  states: readonly State[],
  request: unknown,
  told: unknown,
  read: (state: State) => unknown,
): void {
  if (told instanceof RaftError && !verdicts.has(told.code)) return;
  const expected = (state: State): unknown => orRefusal(() => read(state));
  if (states.findLast((state) => agrees(told, expected(state), state)) !== undefined) return;
  const last = states.at(-1);
  throw new Violation(
    "I18",
    `the read ${textOf(request)} is told ${textOf(told)}, which is not true of any revision from ` +
      `${textOf(states[0]?.revision)} on; the last has ${textOf(last && expected(last))}`,
  );
}

/** Checks a read of keys. */
export function checkRange(
  states: readonly State[],
  request: RangeRequest,
  told: RawPage | RaftError,
): void {
  // The turns of updates are no part of the state.
  const turn = "turn" in told ? { turn: told.turn } : {};
  checkRead(states, request, told, (state) => {
    return { ...rangeOf(state, request), revision: state.revision, ...turn };
  });
}

/** Checks a transaction that only reads. */
export function checkQuery(states: readonly State[], operation: Operation, told: unknown): void {
  checkRead(states, operation, told, (state) => {
    return { result: new NaiveTransaction(state, 0).run(operation), revision: state.revision };
  });
}

/** Checks all pages of a scan, by the states in which it may have begun. */
export function checkScan(
  states: readonly State[],
  request: ScanRequest,
  pages: readonly RawPage[],
): void {
  const entries = pages.flatMap((page) => page.entries);
  const revisions = [...new Set(pages.map((page) => page.revision))];
  checkRead(states, request, { entries, revisions }, (state) => {
    return { entries: rangeOf(state, request).entries, revisions: [state.revision] };
  });
}

interface LeaseListRequest {
  readonly after: LeaseId;
  readonly limit: number;
}

/** Checks a list of leases. */
export function checkLeaseList(
  states: readonly State[],
  request: LeaseListRequest,
  told: readonly LeaseId[] | RaftError,
): void {
  checkRead(states, request, told, (state) => leaseListOf(state, request));
}

/** What a list of leases has in `state`. */
export function leaseListOf(
  { leases }: State,
  { after, limit }: LeaseListRequest,
): readonly LeaseId[] {
  const ids = leases.map(({ id }) => id).filter((id) => id > after);
  return ids.sort().slice(0, limit);
}
