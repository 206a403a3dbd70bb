/** Returns the element at `offset`. Throws a `RangeError` if there is none. */
export function at<T>(array: readonly T[], offset: number): T {
  const element = array[offset];
  if (element === undefined) throw new RangeError(`there is no element at ${offset}`);
  return element;
}
