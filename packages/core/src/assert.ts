import { recognizeCopies } from "./copies.ts";

/**
 * The error for a broken invariant. It means a defect in this library, never bad input or bad luck,
 * so the node must be stopped.
 */
export class AssertionError extends Error {
  static {
    recognizeCopies(this, "AssertionError");
  }

  override readonly name = "AssertionError";
}

/**
 * Throws an `AssertionError` unless `condition` holds, which it must if the code is correct. The
 * check stays on in production.
 */
export function assert(condition: boolean, claim: string): asserts condition {
  if (!condition) throw new AssertionError(claim);
}

/** Marks a branch that the compiler has proved unreachable. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${JSON.stringify(value)}`);
}

/** Returns the element at `offset`, which must exist. */
export function at<T>(array: readonly T[], offset: number): T {
  const element = array[offset];
  if (element !== undefined || (offset >= 0 && offset < array.length)) return element as T;
  throw new AssertionError("the offset is inside the array");
}

/** Like `array.at(-1)`, which calls into V8's runtime unless its caller is fully optimized. */
export function lastOf<T>(array: readonly T[]): T | undefined {
  return array.length === 0 ? undefined : array[array.length - 1];
}

/** Like `slice`, for offsets inside the array. Most slices have one element or none, and need no call. */
export function sliceOf<T>(array: readonly T[], start = 0, end: number = array.length): T[] {
  if (start >= end) return [];
  return start + 1 === end ? [at(array, start)] : array.slice(start, end);
}

/** Removes the first `count` elements. The array keeps its capacity, which `slice` and `length` would give up. */
export function dropFirst(array: unknown[], count: number): void {
  if (count === 0) return;
  assert(count >= 0 && count <= array.length, "what is dropped is inside the array");
  if (array.length === 1) return void array.pop();
  for (let offset = count; offset < array.length; offset++) array[offset - count] = array[offset];
  for (let left = count; left > 0; left--) array.pop();
}
