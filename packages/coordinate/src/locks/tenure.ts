import type { PlatformSignal, StorePlatform } from "../front/platform.ts";
import { textOf } from "../front/text.ts";
import type { KeyClaim } from "./claim.ts";
import type { Tenure } from "./coordination.ts";

/** The hidden property of a tenure that returns its signal. Unlike a private field, it passes a proxy. */
const source = Symbol("signal");

/**
 * The `signal` of every tenure, which is made when it is first read. It is an own property, since programs
 * spread their tenures. All share one getter: V8 keeps each getter in its old generation, so one that
 * enclosed a claim would keep that claim until the next full collection.
 */
const signalProperty: PropertyDescriptor = {
  enumerable: true,
  configurable: true,
  get(this: { readonly [source]: () => PlatformSignal }): PlatformSignal {
    return this[source]();
  },
  set(this: object, value: unknown): void {
    Object.defineProperty(this, "signal", { value, writable: true });
  },
};

/** Returns what the user's code sees of a claim that is held. */
export function tenureOf(platform: StorePlatform, { signal, revision, key }: KeyClaim): Tenure {
  const tenure = { fence: revision, key: textOf(platform, key) ?? platform.decodeText(key) };
  Object.defineProperty(tenure, source, { value: () => signal.onPlatform(platform) });
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- this adds the signal
  return Object.defineProperty(tenure, "signal", signalProperty) as Tenure;
}
