/** `whole` as a small integer if it fits: a field that has held a float takes more memory in every object. */
export function small(whole: number): number {
  return whole <= 0x7fffffff ? whole | 0 : whole;
}
