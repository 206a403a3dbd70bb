import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { Readable } from "node:stream";
import { afterEach, expect, test, vi } from "vitest";
import { replicatedSqlite } from "../../app/src/sqlite.ts";
import { patiently, startOwn } from "../../app/test/own-replicas.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { startOwnHost } from "./hosts.ts";
import { runHere } from "./run-here.ts";

afterEach(() => void vi.restoreAllMocks());

const stateMachine = replicatedSqlite({
  schema: ["CREATE TABLE notes (text TEXT)"],
  commands: { add: (db, text: string) => db.run`INSERT INTO notes VALUES (${text})` },
});

const savers = {
  async "a replica"(backup: string) {
    const { replica, endpoint } = await startOwn({ stateMachine });
    await stateMachine.on(replica as never, patiently).add("hello");
    await runHere(["snapshot", "save", backup, "--endpoints", endpoint]);
  },
  async "a group on a host"(backup: string) {
    const { host, quorate } = await startOwnHost({ groups: () => ({ stateMachine }) });
    const replica = await host.replica("acme", { stateMachine, create: true, ...patiently });
    await stateMachine.on(replica, patiently).add("hello");
    await quorate("snapshot", "save", backup, "--group", "acme");
  },
};

test.for(Object.entries(savers))("the backup of %s gives a SQLite file", async ([, save]) => {
  const folder = await temporaryDirectory();
  const [backup, out] = [join(folder, "backup"), join(folder, "out")];
  await save(backup);
  expect((await runHere(["snapshot", "extract", backup, out])).stdout).toContain("verified");
  using database = new DatabaseSync(out);
  expect(database.prepare("SELECT text FROM notes").all()).toEqual([{ text: "hello" }]);
  expect(database.prepare("PRAGMA integrity_check").get()).toEqual({ integrity_check: "ok" });
});

/** Saves a state of several chunks, as the only file in `folder`. */
async function saved() {
  const [{ replica, endpoint, dataDir }, folder] = [await startOwn(), await temporaryDirectory()];
  const [backup, note] = [join(folder, "backup"), "a".repeat(2 ** 21)];
  await replica.propose(note, patiently);
  await runHere(["snapshot", "save", backup, "--endpoints", endpoint]);
  return { folder, backup, dataDir, endpoint, state: JSON.stringify([note]) };
}

test("between pipes, the output is the state and nothing else", async () => {
  const { backup, state } = await saved();
  const input = Readable.from([await readFile(backup)]);
  vi.spyOn(process, "stdin", "get").mockReturnValue(input as never);
  const { stdout, stderr } = await runHere(["snapshot", "extract", "-", "-"]);
  expect(stdout === state).toBe(true);
  expect(stderr).toBe(`extracted to standard output: ${state.length} bytes, verified\n`);
});

test("no file is overwritten, and none is left without the whole state", async () => {
  const { folder, backup, dataDir, endpoint } = await saved();
  const refusal = async (...paths: string[]): Promise<string> => {
    const { exit, stderr } = await runHere(["snapshot", "extract", ...paths]);
    return `${exit.status}: ${stderr}`;
  };
  const [bytes, out] = [await readFile(backup), join(folder, "out")];
  expect(await refusal(backup, backup)).toMatch(/^2: .*already exists/);
  expect(bytes.equals(await readFile(backup))).toBe(true);

  // The snapshot in the directory of a durable state machine has only an index.
  await runHere(["snapshot", "save", "--endpoints", endpoint]);
  expect(await refusal(dataDir, out)).toMatch(/^2: .*has no copy of the state/);

  for (const journal of [`${out}-wal`, `${out}-journal`]) {
    await writeFile(journal, "of an earlier database");
    expect(await refusal(backup, out)).toContain(`2: quorate: ${journal} exists`);
    await rm(journal);
  }

  await writeFile(backup, bytes.fill("b", bytes.length - 10_000, bytes.length - 9999));
  expect(await refusal(backup, out)).toMatch(/^1: /);
  expect(await readdir(folder)).toEqual([".gitignore", "backup"]);
});
