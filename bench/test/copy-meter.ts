import { bytesIn, observe, replace } from "../src/counts/observe.ts";

/**
 * Counts the bytes that JavaScript copies between byte arrays in this thread, by observing all functions of
 * the language and of Node.js that copy them. It does not see loops over single bytes, which the product uses
 * for a few bytes at a time, nor copies by the kernel and libuv. Nor does it count what a checksum reads
 * into its page of WebAssembly memory.
 */
export class CopyMeter {
  /** How many bytes have been copied. */
  bytes = 0;
  readonly #restore: readonly (() => void)[];

  /** Starts to count. */
  constructor() {
    const views: unknown = Object.getPrototypeOf(Uint8Array.prototype);
    const given = (owner: unknown, name: string): (() => void) =>
      observe(owner, name, ({ target, args }) => {
        if (!isOfChecksum(target)) this.#add(bytesIn(args[0]));
      });
    const made = (owner: unknown, name: string): (() => void) =>
      observe(owner, name, ({ result }) => this.#add(bytesIn(result)));
    const told = (owner: unknown, name: string): (() => void) =>
      observe(owner, name, ({ result }) => this.#add(Number(result)));
    this.#restore = [
      given(views, "set"),
      made(views, "slice"),
      observe(views, "copyWithin", ({ args: [, start, end], result }) => {
        if (result instanceof Uint8Array && !isOfChecksum(result)) {
          this.#add(bytesBetween(result, start, end));
        }
      }),
      made(ArrayBuffer.prototype, "slice"),
      made(Buffer, "concat"),
      made(Buffer, "copyBytesFrom"),
      told(Buffer.prototype, "copy"),
      observe(Buffer, "from", ({ args: [source], result }) => {
        if (!(source instanceof ArrayBuffer)) this.#add(bytesIn(result));
      }),
      replace(globalThis, "Uint8Array", (original) => {
        return new Proxy(original, {
          construct: (target, args: unknown[], newTarget) => {
            // Given an array buffer, the new array is a view of it; any other bytes are copied.
            if (!(args[0] instanceof ArrayBuffer)) this.#add(bytesIn(args[0]));
            return construct(target, args, newTarget);
          },
        });
      }),
    ];
  }

  /** Stops counting, and restores the original functions. */
  stop(): void {
    for (const restore of this.#restore) restore();
  }

  #add(bytes: number): void {
    this.bytes += bytes;
  }
}

/** Whether `target` is a whole page of WebAssembly. Frames and batches of the counted sizes are not. */
function isOfChecksum(target: unknown): boolean {
  return bytesIn(target) === 65_536;
}

const construct: (
  target: (...args: unknown[]) => unknown,
  args: unknown[],
  newTarget: NewableFunction,
) => object = Reflect.construct;

/**
 * The number of bytes from `start` to `end` of `bytes`; both may be negative or missing, as for `subarray`.
 */
function bytesBetween(bytes: Uint8Array, start: unknown, end: unknown): number {
  return bytes.subarray(Number(start ?? 0), end === undefined ? undefined : Number(end)).length;
}
