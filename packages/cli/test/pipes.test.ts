import { readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { afterEach, expect, test, vi } from "vitest";
import { startOwn } from "../../app/test/own-replicas.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import type { Ended } from "./command-process.ts";
import { runHere } from "./run-here.ts";

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

function runWith(input: Uint8Array, ...words: string[]): Promise<Ended> {
  vi.spyOn(process, "stdin", "get").mockReturnValue(Readable.from([input]) as never);
  return runHere(words);
}

test("a backup goes through pipes, and leaves no copy behind", async () => {
  const { endpoint } = await startOwn();
  const folder = await temporaryDirectory();
  vi.stubEnv("TMPDIR", folder);
  const { stdoutBytes, stderr } = await runHere(["snapshot", "save", "-", "--endpoints", endpoint]);
  expect(stderr).toMatch(/saved to standard output: .* verified/);
  const inspected = await runWith(stdoutBytes, "snapshot", "inspect", "-");
  expect(inspected.stdout).toContain(`standard input, ${stdoutBytes.length} bytes`);
  const restore = ["snapshot", "restore", "-", "--data-dir", join(folder, "new")];
  const half = await runWith(stdoutBytes.subarray(0, -10), ...restore);
  expect([half.exit.status, half.stderr]).toEqual([1, expect.stringContaining("standard input")]);
  expect((await runWith(stdoutBytes, ...restore)).stdout).toContain("begins at index");
  expect(await readdir(folder)).toEqual(["new"]);
  expect(await readdir(join(folder, "new"))).toContain(".gitignore");
});

test.for([
  ["gzip", gzipSync],
  ["zstd", zstdCompressSync],
] as const)("a backup that is compressed with %s is not called damaged", async ([name, pack]) => {
  const path = join(await temporaryDirectory(), "backup");
  await writeFile(path, pack("a backup"));
  const { stderr } = await runHere(["snapshot", "inspect", path]);
  expect(stderr).toContain(`${path} is compressed with ${name}`);
});

test("a flight record goes through pipes", async () => {
  const { endpoint } = await startOwn();
  const { stdoutBytes } = await runHere(["flight-record", "--out", "-", "--endpoints", endpoint]);
  expect((await runWith(stdoutBytes, "replay", "-")).stdout).toContain("fingerprint");
});

test("a trace on standard output holds only its events", async () => {
  const { stdout } = await runHere(["sim", "--seed", "1", "--trace", "-"]);
  expect(stdout).toMatch(/^\{/);
  expect(stdout).not.toMatch(/^[^{\n]/m);
});

test.for([
  "snapshot save - --all --endpoints dir:none",
  "replay - --interactive",
  "sim --seed 1 --trace - --tla -",
  "sim --seeds 1-1 --failures -",
])("%s is refused", async (line) => {
  const { exit, stderr } = await runWith(Buffer.of(), ...line.split(" "));
  expect([exit.status, stderr]).toEqual([2, expect.stringMatching(/standard (in|out)put/)]);
});
