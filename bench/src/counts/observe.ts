/** A call that was made, and what it returned. */
export interface ObservedCall {
  readonly target: unknown;
  readonly args: readonly unknown[];
  readonly result: unknown;
}

/**
 * Reports every call of `owner[name]` to `note` from now on. The call itself is not changed, so the real
 * thing is counted. Returns a function that ends this. Throws if there is no such function.
 */
export function observe(
  owner: unknown,
  name: string,
  note: (call: ObservedCall) => void,
): () => void {
  return replace(
    owner,
    name,
    (original) =>
      // An observed function is called with the same `this` as the original.
      function observed(this: unknown, ...args: unknown[]): unknown {
        const result: unknown = Reflect.apply(original, this, args);
        note({ target: this, args, result });
        return result;
      },
  );
}

/** Replaces `owner[name]` with another function. Returns a function that restores the original. */
export function replace(
  owner: unknown,
  name: string,
  replacement: (original: (...args: unknown[]) => unknown) => unknown,
): () => void {
  if (!isObject(owner)) throw new TypeError(`there is nothing that has ${name}`);
  const before = Object.getOwnPropertyDescriptor(owner, name);
  const original: unknown = before?.value;
  if (before === undefined || !isFunction(original)) {
    throw new TypeError(`there is no function ${name} to observe`);
  }
  Object.defineProperty(owner, name, { ...before, value: replacement(original) });
  return () => Object.defineProperty(owner, name, before);
}

function isObject(value: unknown): value is object {
  return (typeof value === "object" && value !== null) || typeof value === "function";
}

function isFunction(value: unknown): value is (...args: unknown[]) => unknown {
  return typeof value === "function";
}

/** The size of `value`, if it is a byte array or an array of these. */
export function bytesIn(value: unknown): number {
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) return value.byteLength;
  if (Array.isArray(value)) return value.reduce((sum: number, item) => sum + bytesIn(item), 0);
  return 0;
}
