// How the updates of one key ask for turns. A request travels as a comparison that always holds, so it
// changes no state, and members that know nothing of turns apply the transaction like any other.
import { lastOf } from "@quorate/core";
import type { ByteString } from "./bytes.ts";
import { type Comparison, transactionIf, type TransactionOperation } from "./operations.ts";

/** The longest turn, in milliseconds. */
export const turnMsMax = 2000;

/** An operand is this number, which no version reaches, plus 32 bits of `id` and 12 bits of `turnMs`. */
const operandBase = 2 ** 52;
const idUnit = 2 ** 12;
const operandEnd = operandBase + 2 ** 32 * idUnit;

/**
 * What a reader learns of the queue of a key: the turn is its `own`, it is still `waiting` behind others,
 * or it is `outside` the queue.
 */
export const turnStates = ["own", "waiting", "outside"] as const;
/** One of `turnStates`. */
export type TurnState = (typeof turnStates)[number];

/** The request of an update for a place in the queue of its key. */
export interface TurnRequest {
  readonly key: ByteString;
  /** A random number of 32 bits, which stands for the update. */
  readonly id: number;
  /** For how many whole milliseconds the others are to wait for it. With 0, it gives up its place. */
  readonly turnMs: number;
}

/** Returns `transaction`, which puts the key, with a request that takes effect unless that put is made. */
export function withTurnRequest(
  transaction: TransactionOperation,
  { key, id, turnMs }: TurnRequest,
): TransactionOperation {
  const operand = operandBase + id * idUnit + turnMs;
  const request: Comparison = { key, target: "version", is: "!=", operand };
  return { ...transaction, comparisons: [...transaction.comparisons, request] };
}

/** Returns a transaction that only makes `request`. Its put never runs, but needs the right to write. */
export function bareTurnRequest(request: TurnRequest): TransactionOperation {
  const { key } = request;
  const failure = [{ kind: "put", key, value: "", keepValue: true, keepLease: true }] as const;
  return withTurnRequest(transactionIf([], [], failure), request);
}

/** Returns the request that `transaction` makes, if any. */
export function turnRequestIn(transaction: TransactionOperation): TurnRequest | undefined {
  const last = lastOf(transaction.comparisons);
  if (last?.target !== "version" || last.is !== "!=") return undefined;
  const { key, operand } = last;
  if (operand < operandBase || operand >= operandEnd) return undefined;
  // A user who may only read the key must not hold up its writers.
  const put = transaction.success[0] ?? transaction.failure[0];
  if (put?.kind !== "put" || put.key !== key) return undefined;
  const id = Math.floor((operand - operandBase) / idUnit);
  return { key, id, turnMs: Math.min(operand % idUnit, turnMsMax) };
}
