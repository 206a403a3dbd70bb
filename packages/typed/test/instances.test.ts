import { at } from "@quorate/core";
import { registryOf } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Instances } from "../../forming/test/instances.ts";
import { type Formats, ownFormats } from "../src/machine/format.ts";
import { replicatedWith } from "../src/machine/replicated.ts";
import { nextFormats } from "./next-format.ts";

interface Version {
  /** Whether it lacks the migration. */
  readonly isOld?: boolean;
  readonly formats?: Formats;
}

const add = (state: { items: string[] }, item: string): number => state.items.push(item);
const commands = { add, reshape: () => {} };

/** A program with a list. */
function listOn({ clock }: Instances, { isOld = false, formats = ownFormats }: Version = {}) {
  const platform = { clock, isDevelopment: false, findImpurity: () => undefined, warn() {} };
  return replicatedWith(formats, platform, {
    initial: () => ({ items: [] as string[] }),
    commands: isOld ? ({ add } as typeof commands) : commands,
    queries: { items: (state) => state.items },
    migrations: isOld ? [] : ["reshape"],
  });
}

/** Starts `count` instances of it, and waits until they have joined. */
async function start(world: Instances, count: number, options: Version & { expect?: number } = {}) {
  const list = listOn(world, options);
  const all = Array.from({ length: count }, () => {
    const stateMachine = list.newStateMachine();
    return { stateMachine, ...world.spawn({ expect: options.expect, tickMs: 250, stateMachine }) };
  });
  const replicas = await world.done(Promise.all(all.map(({ instance }) => instance.joined)));
  return all.map((one, place) => {
    const replica = at(replicas, place);
    return { ...one, replica, list, calls: list.on(replica, { timeoutMs: 60_000 }) };
  });
}

longTest("a listener hears nothing of the replay when its instance joins anew", async () => {
  const world = new Instances();
  const other = at(await start(world, 3), 0);
  const one = at(await start(world, 1), 0);
  await world.done(one.calls.add("a"));
  await world.run(500);
  const heard: string[] = [];
  await world.done(
    one.list.onApplied(one.replica, ({ kind }, { items }) => heard.push(`${kind} ${items.join()}`)),
  );
  world.split([one.address]);
  await world.done(other.replica.members.remove(one.replica.id));
  await world.done(other.calls.add("b"));
  world.split([]);
  await world.until(() => heard.length > 1, 50);
  await world.done(one.calls.add("c"));
  await world.run(500);
  expect(heard).toEqual(["restored a", "restored a,b", "applied a,b,c"]);
});

test("a group that is yielded to gets the initial fields before the first command", async () => {
  const world = new Instances();
  const older = at(await start(world, 1, { expect: 1 }), 0);
  const { discover } = world;
  world.discover = (asker) => [asker];
  const younger = at(await start(world, 1, { expect: 1 }), 0);
  await world.done(younger.calls.add("lost"));
  const id = younger.replica.id;
  world.discover = discover;
  await world.until(() => younger.events.some(({ kind }) => kind === "yielded"), 1);
  expect(await world.done(younger.calls.add("a"))).toBe(1);
  expect(younger.replica.id).not.toBe(id);
  expect(await world.done(older.calls.items())).toEqual(["a"]);
});

longTest(
  "a version that cannot read the state is not promoted, though a voter is lacking",
  async () => {
    const world = new Instances();
    const { calls, replica } = at(await start(world, 1, { expect: 1 }), 0);
    await world.done(calls.reshape());
    await expect(start(world, 1, { isOld: true })).rejects.toThrow("has no command reshape");
    await world.run(5000);
    expect(replica.status().voters).toEqual([1]);
    expect(await world.done(calls.add("a"))).toBe(1);
  },
);

test("a version that lacks the format of the state is told so, and does not join", async () => {
  const world = new Instances();
  const { replica } = at(await start(world, 1, { expect: 1, formats: nextFormats }), 0);
  await world.until(() => replica.status().format?.used === 2, 50);
  const old = world.spawn({ stateMachine: listOn(world).newStateMachine() });
  await world.until(() => old.warnings.length > 0, 50);
  expect(String(old.warnings[0])).toContain("uses format 2, and this version reads only 1");
  expect(replica.members.list().members).toHaveLength(1);
});

longTest("instances that have come and gone leave no report and no session", async () => {
  const world = new Instances();
  const { calls, stateMachine } = at(await start(world, 1, { expect: 1 }), 0);
  await world.done(calls.add("a"));
  const sizes = new Set<number | undefined>();
  for (let count = 0; count < 3; count++) {
    const one = at(await start(world, 1), 0);
    await world.done(one.calls.reshape());
    await world.done(one.replica.close());
    await world.run(500);
    sizes.add(stateMachine.memoryBytes?.());
  }
  expect([...(registryOf(stateMachine)?.reports.keys() ?? [])]).toEqual([1, 4]);
  expect(sizes.size).toBe(1);
});
