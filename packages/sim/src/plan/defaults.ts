/**
 * Whether the run of `seed` keeps the default options, as most users do. That is every seventh seed
 * from 106 on. The first hundred all have tiny limits, with which a short campaign reaches the most code.
 * Seven shares no factor with the other periods among seeds, such as that of the runs with users.
 */
export function keepsDefaults(seed: number): boolean {
  return seed > 100 && seed % 7 === 1;
}
