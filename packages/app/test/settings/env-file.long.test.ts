import { readdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";

const library = createRequire(import.meta.url).resolve("quorate");
const calling = (call: string): string[] => [
  "-e",
  `require(process.argv[1]).${call}.then((store) => store.close())`,
  library,
];

/** Runs Node.js with a file of variables as Windows saves it, and resolves with the output. */
async function run(lines: readonly string[], words: readonly string[]): Promise<string> {
  const processes = testProcesses();
  const cwd = processes.directory();
  writeFileSync(join(cwd, ".env"), `\uFEFF${lines.join("\r\n")}\r\n`);
  const inherits = (name: string): boolean => !name.startsWith("QUORATE_");
  await processes.start(process.execPath, ["--env-file=.env", ...words], { cwd, inherits }).exited;
  return processes.log;
}

test("the default store backs up to the target that follows a byte order mark", async () => {
  const target = testProcesses().directory();
  const output = await run(
    [`QUORATE_BACKUP=${target}`, "QUORATE_DISCOVER=local"],
    calling("defaultStore()"),
  );
  expect(readdirSync(target)).toContainEqual(expect.stringMatching(/^(claim|backup)-/));
  expect(output).toContain("a byte order mark before QUORATE_BACKUP");
});

test("it warns of a target that has become the value of an empty variable", async () => {
  const lines = ["PORT=1", "QUORATE_DISCOVER=local", "EMPTY= ", "QUORATE_BACKUP=backups"];
  expect(await run(lines, calling("defaultStore()"))).toContain("QUORATE_BACKUP is not set");
});

test.each([
  [
    "QUORATE_MEMORY_BYTES=much",
    calling("openStore({ inMemory: true })"),
    "QUORATE_MEMORY_BYTES must be",
  ],
  ["QUORATE_BAKCUP=x", calling("openStore({ dataDir: 'data' })"), "QUORATE_BAKCUP is unknown"],
  [
    "QUORATE_CA=",
    [fileURLToPath(new URL("../../../../bin/quorate.js", import.meta.url)), "serve"],
    "QUORATE_CA is empty",
  ],
])("%s is checked after a byte order mark", async (line, words, complaint) => {
  expect(await run([line], words)).toContain(complaint);
});
