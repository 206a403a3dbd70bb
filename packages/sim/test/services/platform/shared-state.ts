import type { Store } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import type { Revision } from "@quorate/store";
import type { Draw } from "../../../src/engine/draw.ts";
import type { Append } from "../../../src/whole/store/checkers/counters.ts";
import { MirrorChecker } from "../../../src/whole/store/checkers/mirrors.ts";
import { Visitors } from "../../../src/whole/store/checkers/visitors.ts";
import { outcomeOf } from "../../../src/whole/store/clients/client.ts";
import { visit } from "../../../src/whole/store/clients/visitors.ts";
import { type Group, sharedKeys } from "./checkers/origins.ts";
import type { PlatformContext } from "./context.ts";

/** For how long a process may use a share of a tolerance whose record is gone, in milliseconds. */
const shareMs = 7000;

/** When visitors stop coming, in milliseconds. Each of their many writes makes the reference store slower. */
const visitorsEndMs = 180_000;

/** What the use of shared state needs of its application. */
export interface SharedStateDeps {
  readonly world: PlatformContext;
  readonly store: Store;
  readonly process: { readonly number: number; readonly draw: Draw; readonly group: Group };
  isClosing(): boolean;
  sleep(ms: number): Promise<void>;
}

/**
 * Until the application closes, appends to a list with `update`, calls a rate limit, and keeps a
 * mirror of both keys. All processes use the same keys.
 */
export async function shareState(deps: SharedStateDeps): Promise<void> {
  const { world, store, process } = deps;
  let count = 0;
  while (!deps.isClosing()) {
    // The checkers know one group, so an instance that has joined another begins anew.
    const { group } = process;
    const isInGroup = (): boolean => process.group === group && !deps.isClosing();
    const mirror = await outcomeOf(store.as("bytes").mirror(sharedKeys.prefix));
    if (mirror instanceof RaftError) {
      await deps.sleep(1000);
      continue;
    }
    const checker = new MirrorChecker(group.reference, sharedKeys.prefix, mirror);
    mirror.onChange((keys) => {
      world.count("mirror-changed");
      if (isInGroup()) world.check(() => checker.look(keys));
    });
    while (isInGroup()) {
      const revision = await append(deps, `${process.number}.${++count}`);
      if (isInGroup()) checker.demand(revision);
      await limitRate(deps);
      await deps.sleep(process.draw.between(1, 8000));
    }
    mirror.close();
  }
}

/** Limits the requests of the visitors of the process's group, with a tolerance. */
export async function serveVisitors(deps: SharedStateDeps): Promise<void> {
  const { world, store, process } = deps;
  const { conditions, plan } = world;
  const isOpen = (): boolean => !deps.isClosing() && conditions.now() < visitorsEndMs;
  while (isOpen()) {
    const { group, draw } = process;
    group.visitors ??= new Visitors(group.reference, {
      seed: plan.seed,
      prefix: `visitors/${group.foundedMs}/`,
      roundMs: 3000,
      rateMin: 0.99,
    });
    await visit(group.visitors, {
      store,
      draw,
      isServing: () => process.group === group && isOpen(),
      hadWrongTime: (ms) => conditions.hadWrongTime(conditions.now() - ms - shareMs),
      sleep: (ms) => deps.sleep(ms),
      count: (kind) => world.count(kind),
    });
    // The bound does not cover the share that an instance brings from another group.
    await deps.sleep(shareMs);
  }
}

/** Returns the revision of the update, or 0 if it fails. */
async function append({ store, process }: SharedStateDeps, name: string): Promise<Revision> {
  const { group } = process;
  const record: Append = { name, store: process.number, told: undefined };
  group.appends.push(record);
  const told = await outcomeOf(
    store.update(sharedKeys.list, (names: string[] = []) => [...names, name]),
  );
  if (process.group === group) record.told = told;
  return told instanceof RaftError ? 0 : told.revision;
}

async function limitRate({ world, store, process }: SharedStateDeps): Promise<void> {
  const { group } = process;
  const { key, ...limit } = sharedKeys.window;
  const place = group.reference.steps.length;
  const told = await outcomeOf(store.rateLimit(key, limit));
  if (told instanceof RaftError || process.group !== group) return;
  if (!told.allowed) world.count("store-rate-limited");
  group.rateLimit.answered(1, told, group.reference.statesSince(place));
}
