import { hooksKey, hooksOf, type Store } from "@quorate/coordinate";
import { type Callers, callOn } from "./callers.ts";
import type { StoreProcess } from "./store-process.ts";

/**
 * A store that outlasts restarts: each call goes to the process that is `current`, with `format` if given.
 */
export function lastingStore(
  callers: Callers,
  current: () => StoreProcess,
  format: readonly unknown[] = ["json"],
): Store {
  const views = new WeakMap<StoreProcess, unknown>();
  const viewOf = (process: StoreProcess): unknown => {
    if (!views.has(process)) views.set(process, callOn(process.store, "as", format));
    return views.get(process);
  };
  // Throws if the format is none.
  viewOf(current());
  const { store } = current();
  const names = [store, Reflect.getPrototypeOf(store) ?? {}]
    .flatMap((owner) => Reflect.ownKeys(owner))
    .filter((name) => typeof Reflect.get(store, name) === "function");
  const lasting = {
    as: (...given: unknown[]) => lastingStore(callers, current, given),
    get raw() {
      return current().store.raw;
    },
  };
  Object.defineProperty(lasting, hooksKey, { get: () => hooksOf(current().store) });
  for (const name of names.filter((one) => !(one in lasting))) {
    const call = (...given: unknown[]): unknown =>
      callers.call(current(), viewOf(current()), name, given);
    Reflect.set(lasting, name, call);
  }
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- it has all methods of a real one
  return lasting as Store;
}
