import { ignoreError } from "@quorate/core";

/** Resolves once all `steps` have settled. Their errors go to `ignoreError`. */
export function allEnded(steps: Iterable<unknown>): Promise<unknown> {
  const all = Array.from(steps, (step) => Promise.resolve(step));
  for (const step of all) step.catch(ignoreError);
  return Promise.allSettled(all);
}
