import { expected, RaftError } from "@quorate/core";
import { innerOf, type Replica } from "@quorate/runtime";
import type { Servable } from "@quorate/typed";

/**
 * Runs the steps of a database's schema through `replica`, which is that of `instance`, if all `versions` have the
 * same steps. Rejects if a step fails: in production that is only a finding, which no test would look at.
 */
export async function runSteps(
  versions: readonly object[],
  instance: number,
  replica: Replica<unknown, unknown>,
): Promise<void> {
  const servables = versions.map((version: { readonly servable?: Servable }) => version.servable);
  const lastSteps = new Set(servables.map((each) => each?.definition.steps.at(-1)?.name));
  const caller =
    lastSteps.size > 1 || lastSteps.has(undefined)
      ? undefined
      : servables[instance]?.callerOf(replica);
  const stepping = caller?.steps.before(caller.scopeOf({}));
  // Without a majority, the steps run before a later call.
  if (stepping !== undefined) await innerOf(replica).simulated?.attend(stepping).catch(expected);
  if (caller?.steps.failure !== undefined) {
    throw new RaftError("state_machine_failed", caller.steps.failure);
  }
}
