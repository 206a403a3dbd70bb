import { recognizeCopies } from "./copies.ts";

/** A broken invariant: a defect in this library, never bad input or bad luck. Stop the node. */
export class AssertionError extends Error {
  static {
    recognizeCopies(this, "AssertionError");
  }

  override readonly name = "AssertionError";
}

/** Checks what must hold if the code is correct. Stays on in production. */
export function assert(condition: boolean, claim: string): asserts condition {
  if (!condition) throw new AssertionError(claim);
}

/** Marks a branch that the compiler has proved unreachable. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${JSON.stringify(value)}`);
}

/** The element at `offset`, which must exist. */
export function at<T>(array: readonly T[], offset: number): T {
  if (offset >= 0 && offset < array.length) return array[offset] as T;
  throw new AssertionError("the offset is inside the array");
}

/** Removes the first `count` elements. The array keeps its room, which `slice` and `length` would give up. */
export function dropFirst(array: unknown[], count: number): void {
  if (count === 0) return;
  assert(count >= 0 && count <= array.length, "what is dropped is inside the array");
  for (let offset = count; offset < array.length; offset++) array[offset - count] = array[offset];
  for (let left = count; left > 0; left--) array.pop();
}
