/** `whole` as a small integer if it fits: a field that has held a float takes more memory in every object. */
export function small(whole: number): number {
  return whole <= 0x7fffffff ? whole | 0 : whole;
}

/**
 * Returns `sum + sign * amount` for a `sign` of 1 or -1. That product can be a negative zero, which
 * is a float. A field that gets its first float makes V8 discard all compiled code that uses its object.
 */
export function counted(sum: number, amount: number, sign: number): number {
  return sign > 0 ? sum + amount : sum - amount;
}
