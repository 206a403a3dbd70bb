// @module-tag long
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import type { Operation } from "./history.ts";
import { Linearization, nil } from "./linearization.ts";
import type { Partition } from "./partition.ts";
import { type CacheResult, type Configuration, Seen } from "./seen.ts";

const count = 100;
const unknownCount = 40;

/** Operations that are called one after the other, and then end one after the other; n is called at n. */
const part: Partition<string, string> = {
  key: "",
  completed: Array.from({ length: count }, (_, id) => {
    const endOrder = count + id;
    return {
      operation: operation(id, { kind: "ok", output: "", order: endOrder }),
      output: "",
      endOrder,
    };
  }),
  unknown: Array.from({ length: unknownCount }, (_, id) => {
    return operation(2 * count + id, { kind: "unknown" });
  }),
  failed: [],
};

function operation(id: number, end: Operation<string, string>["end"]): Operation<string, string> {
  return { id, client: id, key: "", input: "", order: id, end };
}

/** Records what it is shown. */
class Mirror extends Seen {
  shown: unknown;

  override show({ window, low, hash, unknownWords, state }: Configuration): CacheResult {
    this.shown = { window: [...window], low, hash, unknown: [...unknownWords], state };
    return "new";
  }
}

function shownBy(linearization: Linearization<string, string>): unknown {
  const mirror = new Mirror(linearization.unknownWordCount, 1 << 20);
  linearization.showTo(mirror, 7);
  return mirror.shown;
}

/** The calls that may come next, in the order in which they are returned. */
function callsOf(linearization: Linearization<string, string>): readonly number[] {
  const calls: number[] = [];
  for (
    let call = linearization.callAfter(nil);
    call !== nil;
    call = linearization.callAfter(call)
  ) {
    calls.push(call);
  }
  return calls;
}

test("however it came about, a linearization is what is in it", async () => {
  const change = fc.oneof(
    { weight: 4, arbitrary: fc.record({ take: fc.nat(count + unknownCount - 1) }) },
    { weight: 1, arbitrary: fc.record({ keep: fc.nat(60) }) },
  );
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 150 }), (changes) => {
      const linearization = new Linearization(part);
      // The early ones first, so that there are words in which all bits are set.
      for (let number = 0; number < 40; number++) linearization.take(number);
      for (const one of changes) {
        if ("keep" in one) linearization.cut(one.keep);
        else if (!linearization.trail.includes(one.take)) linearization.take(one.take);
      }
      const { trail } = linearization;
      const again = new Linearization(part);
      for (const number of [...trail].sort((a, b) => a - b)) again.take(number);
      expect(shownBy(linearization)).toEqual(shownBy(again));
      expect(callsOf(linearization)).toEqual(callsOf(again));
      const rest = part.completed.filter((_, number) => !trail.includes(number));
      expect(callsOf(linearization)).toEqual(rest.map(({ operation: { id } }) => id));
      expect(linearization.left).toBe(rest.length);
      if (rest.length > 0) expect(linearization.due).toBe(rest[0]?.operation.id);
      for (let number = count; number < count + unknownCount; number++) {
        expect(linearization.hasUnknown(number)).toBe(trail.includes(number));
        expect(linearization.operation(number).id).toBe(number + count);
      }
    }),
    { numRuns: sized(30, 300) },
  );
});

test("a call that is taken while it is handed out still leads to the next", () => {
  const linearization = new Linearization(part);
  const seen: number[] = [];
  for (
    let call = linearization.callAfter(nil);
    call !== nil;
    call = linearization.callAfter(call)
  ) {
    linearization.take(call);
    seen.push(call);
  }
  expect(seen).toEqual(part.completed.map(({ operation: { id } }) => id));
  expect(linearization.left).toBe(0);
});
