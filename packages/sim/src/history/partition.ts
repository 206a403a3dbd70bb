import type { History, Operation } from "./history.ts";
import type { Model } from "./model.ts";

/** An operation with a known result, and when its client received that. */
export interface Completed<Input, Output> {
  readonly operation: Operation<Input, Output>;
  readonly output: Output;
  readonly endOrder: number;
}

/** What happened to one object, or a part of that. All lists are ordered by calls. */
export interface Partition<Input, Output> {
  readonly key: string;
  readonly completed: readonly Completed<Input, Output>[];
  /** Operations that may have taken effect at any time after their call, or never. */
  readonly unknown: readonly Operation<Input, Output>[];
  /** Operations that never took effect. */
  readonly failed: readonly Operation<Input, Output>[];
}

/**
 * Splits a history into independent parts, in the order in which their keys first occur. Operations that
 * change nothing and have an unknown result are left out.
 */
export function partitionByKey<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
): readonly Partition<Input, Output>[] {
  const parts = new Map<string, MutablePartition<Input, Output>>();
  for (const operation of history) {
    let part = parts.get(operation.key);
    if (part === undefined) {
      part = { key: operation.key, completed: [], unknown: [], failed: [] };
      parts.set(operation.key, part);
    }
    const { end } = operation;
    if (end.kind === "ok") {
      part.completed.push({ operation, output: end.output, endOrder: end.order });
    } else if (!isReadOnly(model, operation)) {
      (end.kind === "fail" ? part.failed : part.unknown).push(operation);
    }
  }
  return [...parts.values()];
}

interface MutablePartition<Input, Output> extends Partition<Input, Output> {
  readonly completed: Completed<Input, Output>[];
  readonly unknown: Operation<Input, Output>[];
  readonly failed: Operation<Input, Output>[];
}

/** The part as known at `order`: operations that ended later were in progress, with unknown results. */
export function prefixOf<State, Input, Output>(
  model: Model<State, Input, Output>,
  part: Partition<Input, Output>,
  order: number,
): Partition<Input, Output> {
  const hadBegun = (operation: Operation<Input, Output>): boolean => operation.order <= order;
  const begun = {
    ...part,
    completed: part.completed.filter(({ operation }) => hadBegun(operation)),
    unknown: part.unknown.filter(hadBegun),
    failed: part.failed.filter(hadBegun),
  };
  return relax(model, begun, ({ endOrder }) => endOrder > order);
}

/**
 * Returns `part` with fewer requirements: the operations that `isFree` selects may have any result,
 * and take effect at any time after their call, or never. If the relaxed part is illegal, so is the
 * original.
 */
export function relax<State, Input, Output>(
  model: Model<State, Input, Output>,
  part: Partition<Input, Output>,
  isFree: (completed: Completed<Input, Output>) => boolean,
): Partition<Input, Output> {
  const freed = part.completed.filter(isFree).map(({ operation }) => operation);
  if (freed.length === 0) return part;
  const unknown = [...part.unknown, ...freed.filter((one) => !isReadOnly(model, one))];
  return {
    ...part,
    completed: part.completed.filter((completed) => !isFree(completed)),
    unknown: unknown.sort((a, b) => a.order - b.order),
  };
}

function isReadOnly<State, Input, Output>(
  model: Model<State, Input, Output>,
  { input }: Operation<Input, Output>,
): boolean {
  return model.isReadOnly?.(input, undefined) ?? false;
}
