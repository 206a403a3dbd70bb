// The encoding of requests for turns. An *update* is a call of `store.update`, which reads a key and writes a
// new value by compare-and-set. So that no process starves, the updates that contend for a key wait in a ticket
// queue, which each member derives from the log (`TurnQueues`). The first update in the queue has the *turn*:
// the others put off their writes until it has written, or its time is over.
//
// A request is piggybacked on a transaction, as a last comparison that always holds: the key's version differs
// from a huge number, whose low bits are the request. So a request changes neither the state nor the result,
// and a member that is too old to know of turns applies the transaction like any other. Turns only affect
// fairness, since every write of an update still compares the key's revision. FORMAT.md specifies the encoding.
import { lastOf } from "@quorate/core";
import type { ByteString } from "./bytes.ts";
import { type Comparison, transactionIf, type TransactionOperation } from "./operations.ts";

/**
 * The longest turn, in milliseconds, and so the longest that an abandoned turn delays the others. The value is
 * empirical, but part of the format, and turn-queues.test.ts asserts it.
 */
export const turnMsMax = 2000;

/**
 * The operand of the comparison is this number, which no key's version reaches, plus 32 bits of `id` and 12
 * bits of `turnMs`. The sum is still a safe integer.
 */
const operandBase = 2 ** 52;
const idUnit = 2 ** 12;
const operandEnd = operandBase + 2 ** 32 * idUnit;

/**
 * What the answer to a read tells an update, if the key has a queue:
 *
 * - `own`: the update has the turn, and should write now.
 * - `waiting`: the update is in the queue, behind others.
 * - `outside`: the update is not in the queue, and should join it before it writes.
 */
export const turnStates = ["own", "waiting", "outside"] as const;
/** One of `turnStates`. */
export type TurnState = (typeof turnStates)[number];

/** The request of an update for a place in the queue of its key. */
export interface TurnRequest {
  readonly key: ByteString;
  /** A random number of 32 bits, which identifies the update. */
  readonly id: number;
  /** How long the update's turn may last, in whole milliseconds. With 0, the update leaves the queue. */
  readonly turnMs: number;
}

/**
 * Adds a request to `transaction`, which must be a compare-and-set that puts the key. If the comparison fails,
 * the update joins the queue. If the put is made, the update leaves the queue.
 */
export function withTurnRequest(
  transaction: TransactionOperation,
  { key, id, turnMs }: TurnRequest,
): TransactionOperation {
  const operand = operandBase + id * idUnit + turnMs;
  const request: Comparison = { key, target: "version", is: "!=", operand };
  return { ...transaction, comparisons: [...transaction.comparisons, request] };
}

/**
 * Returns a transaction that only makes `request`. Its put is in the branch that never runs. The put is there
 * so that access control demands the right to write the key.
 */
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
