import type {
  Comparison,
  Increment,
  Incremented,
  KeyValue,
  Operation,
  OperationResult,
  PutOperation,
  RangeRequest,
  RawPage,
  RawWritten,
} from "@quorate/store";

/** The values of a batch, one after the other. */
interface Items {
  next<Value>(): Value;
}

/** Makes an object of the next values, one for each of its fields. */
export type Maker = (items: Items) => object;

/** The operations that take and release a lock, and their results. */
const lockShapes: readonly Maker[] = [
  (items): Operation => ({
    kind: items.next<"transaction">(),
    comparisons: items.next(),
    success: items.next(),
    failure: items.next(),
  }),
  (items): Comparison => ({
    key: items.next(),
    target: items.next<"modRevision">(),
    is: items.next(),
    operand: items.next<number>(),
  }),
  (items): Operation => ({
    kind: items.next<"range">(),
    key: items.next(),
    end: items.next(),
    descending: items.next(),
    limit: items.next(),
    keysOnly: items.next(),
    count: items.next(),
  }),
  (items): PutOperation => ({
    kind: items.next(),
    key: items.next(),
    value: items.next(),
    lease: items.next(),
  }),
  (items): Operation => ({ kind: items.next<"delete">(), key: items.next() }),
  (items): OperationResult => ({
    kind: items.next<"transaction">(),
    succeeded: items.next(),
    results: items.next(),
  }),
  (items): OperationResult => ({
    kind: items.next<"range">(),
    entries: items.next(),
    more: items.next(),
    count: items.next(),
  }),
  (items): OperationResult => ({
    kind: items.next<"delete">(),
    count: items.next<number>(),
    previous: items.next<KeyValue[]>(),
  }),
];

/**
 * The objects of the most frequent calls, with their fields in the order that the store gives them. A batch
 * need not name their keys, and a literal is several times as fast as assignments to computed keys. Any
 * other object crosses just as well, only more slowly.
 */
export const commonShapes: readonly Maker[] = [
  (items): RangeRequest => ({ key: items.next(), revision: items.next() }),
  (items): RawPage => ({
    entries: items.next(),
    more: items.next(),
    count: items.next(),
    revision: items.next(),
  }),
  (items): KeyValue => ({
    key: items.next(),
    value: items.next(),
    createRevision: items.next(),
    modRevision: items.next(),
    version: items.next(),
    lease: items.next(),
    index: items.next(),
  }),
  (items): PutOperation => ({
    kind: items.next(),
    key: items.next(),
    value: items.next(),
    lease: items.next(),
    ttlMs: items.next(),
    previous: items.next(),
  }),
  (items): RawWritten & { result: unknown } => ({
    revision: items.next(),
    index: items.next(),
    isReplay: items.next(),
    result: items.next(),
  }),
  (items) => ({ kind: items.next(), previous: items.next() }),
  (items) => ({ kind: items.next(), previous: items.next(), lease: items.next() }),
  (items): Increment => ({
    key: items.next(),
    by: items.next(),
    max: items.next(),
    ttlMs: items.next(),
  }),
  (items): Increment => ({
    key: items.next(),
    by: items.next(),
    max: items.next(),
    ttlMs: items.next(),
    ticket: items.next(),
  }),
  (items): Increment => ({ key: items.next(), by: items.next(), ttlMs: items.next() }),
  (items): Incremented => ({
    succeeded: items.next(),
    value: items.next(),
    lease: items.next(),
    isNewLease: items.next(),
  }),
  (items): Incremented => ({
    succeeded: items.next(),
    value: items.next(),
    lease: items.next(),
    isNewLease: items.next(),
    leftMs: items.next(),
  }),
  ...lockShapes,
];

/** The keys of each of the common shapes. */
export const commonKeys: readonly (readonly string[])[] = commonShapes.map((make) =>
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- no value is looked at
  Object.keys(make({ next: () => undefined as never })),
);
