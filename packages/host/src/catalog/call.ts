import { RaftError, shown, withUnknownOutcome } from "@quorate/core";
import { type CallOptions, type Clock, Scope, type StopSignal } from "@quorate/runtime";
import type { Catalog } from "./catalog.ts";
import type { Change } from "./changes.ts";
import { isRetired } from "./retirement.ts";
import type { NameRecord } from "./state.ts";

/** What a call to a host works with. */
export interface CallDeps {
  readonly catalog: Catalog;
  readonly clock: Clock;
  readonly electionMs: number;
  /** Aborted when the host ends. */
  readonly signal: StopSignal;
}

/** Hosts start at different times, and copies take a while to move. */
const timeoutMsDefault = 60_000;

const noMajority = "a majority of the hosts: start them, or add this one if it was started to join";

/** Starts the scope of a call to a host. */
export function newCall(
  { clock, signal }: CallDeps,
  options: CallOptions,
  defaultMs: number = timeoutMsDefault,
): Scope {
  return Scope.ofCall(clock, options, defaultMs, { name: "the host", signal });
}

/**
 * Runs the `steps` of a call to a host, in a scope that also ends when the host does. Once one step may
 * have taken effect, the outcome is unknown, whatever the error of a later step says.
 */
export async function runCall<T>(
  deps: CallDeps,
  options: CallOptions,
  steps: (call: Scope) => Promise<T>,
): Promise<T> {
  const call = newCall(deps, options);
  try {
    return await steps(call);
  } catch (error) {
    throw call.mayHaveApplied ? withUnknownOutcome(error) : error;
  }
}

/** Catches up with the catalog, trying for as long as `call` lasts. */
export async function catchUp(call: Scope, { catalog, electionMs }: CallDeps): Promise<void> {
  while (!(await catalog.catchUp(call.left))) await call.pause(noMajority, electionMs / 10);
}

/** Changes the catalog, and resolves once all of `changes` are applied on this host. */
export async function submit(
  call: Scope,
  catalog: Catalog,
  ...changes: readonly Change[]
): Promise<void> {
  call.checkOpen();
  call.mayHaveApplied = true;
  await call.wait(noMajority, (resolve) => {
    let isWanted = true;
    void Promise.all(changes.map((change) => catalog.submit(change, () => isWanted))).then(resolve);
    return () => (isWanted = false);
  });
}

/** Waits until `holds`, which can change only when `source` does. `what` says what is missing. */
export async function untilHolds(
  call: Scope,
  source: { onChange(listener: () => void): () => void },
  holds: () => boolean,
  what: () => string = () => noMajority,
): Promise<void> {
  if (holds()) return;
  await call.wait<void>(what, (resolve) => source.onChange(() => holds() && resolve()));
}

/** Waits until the restore of `named`, if it has one, is finished or abandoned. */
export function untilRestored(call: Scope, catalog: Catalog, named: NameRecord): Promise<void> {
  const what = (): string => `the restore of ${shown(named.name)} to end`;
  return untilHolds(call, catalog, () => !catalog.state.restores.has(named.first), what);
}

/**
 * Finds a name that is in use. A name that this host knows is found without a majority of the hosts. But only
 * a majority can tell that a name does not exist, and then this rejects with `group_not_found`.
 */
export async function findName(
  call: Scope,
  deps: CallDeps,
  name: string,
  remedy = "",
): Promise<NameRecord> {
  const { catalog } = deps;
  for (let isCurrent = await catalog.catchUp(call.left); ;) {
    call.checkOpen();
    const named = catalog.state.names.get(name);
    if (named !== undefined && catalog.state.restores.has(named.first)) {
      await untilRestored(call, catalog, named);
    } else if (named !== undefined && !isRetired(catalog.state, named)) return named;
    else if (isCurrent) {
      throw new RaftError("group_not_found", `there is no group ${shown(name)}${remedy}`);
    } else {
      await catchUp(call, deps);
      isCurrent = true;
    }
  }
}
