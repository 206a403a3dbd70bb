// What SQL may do, and what the digest covers, change with one switch once every member has the new rules.
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { until } from "../../../node/test/until.ts";
import { programsWith } from "../releases.ts";
import { unpack } from "../upgrading-group.ts";
import { NotesGroup, type Version, type Write } from "./notes-group.ts";

const present: Version = {};

/** The first release with SQLite, which has only format 1. */
const programs = programsWith("replicatedSqlite").slice(0, 1);

test.for(programs)("a database of %s is upgraded node by node under load", async ([, packed]) => {
  const earlier: Version = { library: pathToFileURL(await unpack(packed)).href };
  const group = await NotesGroup.start(earlier);
  await group.agreed();

  // Each version catches up from a database that the other sends.
  await leaveBehind(group, 1);
  await resume(group, 1, present);
  await lead(group, 1);
  await leaveBehind(group, 3);
  await resume(group, 3, earlier);

  // The way back, from a log, a snapshot and a database that the present version wrote.
  await restart(group, 2, present);
  await group.call(2, "snapshot");
  await restart(group, 2, earlier);
  // By now, every member has had the present version, but one has it no longer.
  await restart(group, 3, present);
  expect(await formatsOf(group)).toEqual([1, 1, 1]);
  await restart(group, 2, { formatMax: 1 });
  expect(await formatsOf(group)).toEqual([1, 1, 1]);
  expect(outcomesOf(group.writes)).toEqual(byOldRules);

  await restart(group, 2, present);
  await until("all members use format 2", async () => (await formatsOf(group)).join() === "2,2,2");
  const { begunCount } = group;
  await group.progress(16);
  await group.agreed();

  await group.stop(3, "SIGTERM");
  const refused = group.launch(3, earlier);
  expect((await refused.exited).status).toBe(1);
  expect(refused.output).toMatch(/unsupported_version.*upgrade this node/);
  await resume(group, 3, present);

  await group.expectAllWrites();
  expect(outcomesOf(group.writes.filter(({ number }) => number >= begunCount))).toEqual(byNewRules);
  expect(group.output).not.toMatch(/diverged|states_differ|unsupported_version|malformed|corrupt/);
});

const byOldRules = {
  add: ["returned"],
  rebind: ["returned"],
  find: ["returned"],
  peek: ["returned"],
  regret: ["the command regrets"],
  duplicate: [expect.stringContaining("UNIQUE")],
  random: [expect.stringContaining("random()")],
  now: [expect.stringContaining("date()")],
};
const byNewRules = { ...byOldRules, peek: [expect.stringContaining("own tables")] };

/** The different ways in which each command has ended. */
function outcomesOf(writes: readonly Write[]): Record<string, string[]> {
  const outcomes: Record<string, string[]> = {};
  for (const { command, thrown = "returned" } of writes) {
    outcomes[command] = [...new Set(outcomes[command]).add(thrown)];
  }
  return outcomes;
}

async function formatsOf(group: NotesGroup): Promise<(number | undefined)[]> {
  return (await group.statuses()).map(({ format }) => format?.used);
}

async function restart(group: NotesGroup, id: number, version: Version): Promise<void> {
  await group.stop(id, "SIGTERM");
  await resume(group, id, version);
}

/** Starts member `id` once the others have gone on without it, and waits until all agree. */
async function resume(group: NotesGroup, id: number, version: Version): Promise<void> {
  await group.progress(8);
  await group.start(id, version);
  await group.agreed();
}

/** Kills member `id`, and waits until it can only catch up from a copy of the database. */
async function leaveBehind(group: NotesGroup, id: number): Promise<void> {
  await group.stop(id, "SIGKILL");
  await group.progress(8);
  const index = Math.max(...(await group.statuses()).map(({ commitIndex }) => commitIndex));
  await until(`the others have dropped entry ${index}`, async () =>
    (await group.statuses()).every(({ firstIndex }) => firstIndex > index),
  );
}

function lead(group: NotesGroup, id: number): Promise<void> {
  return until(`member ${id} leads`, async () => {
    await group.call(id, "transfer", id).catch(() => {});
    return (await group.call(id, "status")).role === "leader";
  });
}
