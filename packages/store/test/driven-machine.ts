import { assert, at, type Entry, newEntry } from "@quorate/core";
import { encodeStoreCommand, type Step } from "../src/format/command.ts";
import { decodeStoreResult, errorOf } from "../src/format/result.ts";
import { StoreMachine } from "../src/machine/machine.ts";
import { historyDefault } from "../src/model/limits.ts";
import type {
  Comparison,
  Operation,
  OperationResult,
  RangeRequest,
  RangeResult,
} from "../src/model/operations.ts";
import { findRange } from "../src/state/range.ts";
import type { View } from "../src/state/view.ts";
import { atOnce, TimeSlicer } from "../src/tree/work.ts";

/** An entry of term 1. */
export function entryOf(index: number, command: Uint8Array): Entry {
  return newEntry({ term: 1, index }, "command", command);
}

/** A put. */
export function put(key: string, value = "v", lease = ""): Operation {
  return { kind: "put", key, value, lease };
}

/** A transaction. */
export function when(
  comparisons: Comparison[],
  success: Operation[] = [],
  failure: Operation[] = [],
): Operation {
  return { kind: "transaction", comparisons, success, failure };
}

/** A machine of format 2 without a replica. A step that fails throws. */
export class DrivenMachine {
  readonly machine: StoreMachine = new StoreMachine();
  #index = 0;

  /** Begins with one revision for each of `operations`. */
  constructor(operations: readonly Operation[] = []) {
    this.step({ kind: "upgrade", limits: historyDefault });
    for (const operation of operations) this.write(operation);
  }

  get view(): View {
    const { view } = this.machine;
    assert(view !== undefined, "the machine is at rest");
    return view;
  }

  step(step: Step): OperationResult | undefined {
    const results = this.machine.applyNow([entryOf(++this.#index, encodeStoreCommand([step]))]);
    this.machine.verify();
    const outcome = at(decodeStoreResult(at(results, 0)), 0);
    if (outcome.kind === "failed") throw errorOf(outcome);
    return outcome.kind === "written" ? outcome.result : undefined;
  }

  write(operation: Operation): OperationResult | undefined {
    return this.step({ kind: "write", operation });
  }

  range(request: RangeRequest): RangeResult {
    return atOnce(findRange(this.view, request, new TimeSlicer()));
  }

  keys(request: RangeRequest): string[] {
    return this.range(request).entries.map(({ key }) => key);
  }
}
