import type { Store, Watch } from "@quorate/coordinate";
import type { RawStore } from "@quorate/store";
import { expect } from "vitest";

/** A public call of a store. */
export type Call = Exclude<keyof Store, symbol | "raw"> | "asyncDispose" | `raw.${keyof RawStore}`;

/** Registers a case for `calls`, which it must make. It gets an empty store, which is closed afterwards. */
export type Check = (
  name: string,
  calls: readonly Call[],
  run: (store: Store) => Promise<void>,
) => void;

/** The next `count` events of a watch, which stays open. */
export async function taken<Event>(watch: Watch<Event>, count: number): Promise<Event[]> {
  const events = [];
  while (events.length < count) {
    const next = await watch.next();
    if (next.done === true) break;
    events.push(next.value);
  }
  return events;
}

/** Expects `call` to fail with `code` and `words`, and without any effect. */
export async function refused(call: Promise<unknown>, code: string, words = ""): Promise<void> {
  await expect(call).rejects.toMatchObject({ code, outcome: "not-applied" });
  await expect(call).rejects.toThrow(words === "" ? code : words);
}
