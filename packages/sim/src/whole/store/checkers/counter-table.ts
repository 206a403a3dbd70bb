import { CounterTable, type TableReading } from "@quorate/store";
import { Violation } from "../../../checking/checker.ts";
import type { ReferenceStore } from "../model/reference-store.ts";

type Check = (key: string, reading: TableReading) => void;

/** A member's table of counters, with a check behind each reading. */
export class CheckedTable extends CounterTable {
  readonly #check: Check;

  constructor(memory: ArrayBufferLike, check: Check) {
    super(memory);
    this.#check = check;
  }

  override read(key: string): TableReading | undefined {
    const reading = super.read(key);
    if (reading !== undefined) this.#check(key, reading);
    return reading;
  }
}

/** I30 for a table: `key` has had the count of a reading at its revision, or at a later one. */
export function checkReading(
  { steps }: ReferenceStore,
  key: string,
  { revision, value }: TableReading,
): void {
  const latest = steps.findLast(
    ({ state }) =>
      state.revision < revision ||
      Number(state.keys.find((entry) => entry.key === key)?.value ?? 0) === value,
  );
  if (latest !== undefined && latest.state.revision >= revision) return;
  throw new Violation(
    "I30",
    `the table shows ${value} for ${key}, which has not had that count from revision ${revision} on`,
  );
}
