import { AssertionError } from "./assert.ts";
import { processWide } from "./copies.ts";

/** The failed assertions of a thread that no caller may have heard of. */
interface Unheard {
  /** The messages that were printed. */
  readonly printed: Set<string>;
  /** Gets each such assertion in place of the console. Our own tests set this. */
  listener?: ((error: AssertionError) => void) | undefined;
}

const printedCountMax = 100;

/**
 * Handles an error that needs no reaction. A failed assertion is printed all the same, once for each message.
 * It is not thrown, since nobody would catch it, and the application would end over work that may fail.
 */
export function ignoreError(error: unknown): undefined {
  if (!(error instanceof AssertionError)) return;
  const { printed, listener } = processWide<Unheard>("unheard", () => ({ printed: new Set() }));
  if (listener !== undefined) listener(error);
  else if (!printed.has(error.message) && printed.size < printedCountMax) {
    printed.add(error.message);
    // oxlint-disable-next-line no-restricted-globals -- a defect must be seen where no port is at hand
    const host: { readonly console?: { error(...parts: unknown[]): void } } & object = globalThis;
    host.console?.error("Quorate has found a defect in itself. Please report it:", error);
  }
}

/** Returns a handler that does what `ignoreError` does, and then returns `value`. */
export function orElse<Value>(value: Value): (error: unknown) => Value {
  return (error) => {
    ignoreError(error);
    return value;
  };
}
