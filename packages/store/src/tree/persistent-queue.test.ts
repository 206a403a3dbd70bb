// @module-tag long
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { PersistentQueue, type QueueView } from "./persistent-queue.ts";

interface Item {
  readonly serial: number;
}

const step = fc.tuple(
  fc.constantFrom("push", "push", "pop", "shift", "view"),
  fc.oneof(fc.constantFrom(1, 511, 512, 513, 1024), fc.nat(2000)),
);

const textOf = (items: Item[]): string => items.map(({ serial }) => serial).join();
const itemsOf = (view: QueueView<Item>): Item[] =>
  Array.from({ length: view.end - view.start }, (_, place) => view.at(view.start + place));

test("a PersistentQueue holds what an array would, and its views never change", async () => {
  const holds = fc.property(fc.array(step, { minLength: 10, maxLength: 30 }), (steps) => {
    const queue = new PersistentQueue<Item>();
    const model: Item[] = [];
    const views: { view: QueueView<Item>; text: string }[] = [];
    let serial = 0;
    for (const [kind, length] of steps) {
      if (kind === "view") views.push({ view: queue.view(), text: textOf(model) });
      else if (kind === "push") {
        const items = Array.from({ length }, () => ({ serial: ++serial }));
        model.push(...items);
        for (const item of items) queue.push(item);
      } else {
        const unseen = queue.end - (views.at(-1)?.view.end ?? 0);
        const kept = Math.max(0, model.length - Math.min(length, unseen));
        const taken = kind === "shift" ? model.splice(0, length) : model.splice(kept).toReversed();
        expect(textOf(taken.map(() => queue[kind]()))).toBe(textOf(taken));
      }
    }
    expect(textOf(itemsOf(queue))).toBe(textOf(model));
    for (const { view, text } of views) expect(textOf(itemsOf(view))).toBe(text);
  });
  await fc.assert(holds, { numRuns: sized(10, 50) });
});
