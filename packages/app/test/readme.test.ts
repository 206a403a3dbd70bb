import { mkdir, readFile, symlink, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { freePorts } from "@quorate/node";
import { transformSync } from "rolldown/utils";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { startProgram, temporaryDirectory } from "../../node/test/processes.ts";
import { until } from "../../node/test/until.ts";

const root = resolve(import.meta.dirname, "../../..");
const readme = await readFile(join(root, "README.md"), "utf8");
const programs = [...readme.matchAll(/^```ts\n(.*?)^```$/gms)].map(([, code = ""]) => code);
const [typed = "", core = "", job = ""] = programs;

/** Saves `code` in a project of its own, with free ports and its data there. Resolves with its path. */
async function saved(code: string): Promise<string> {
  const folder = await temporaryDirectory();
  await mkdir(join(folder, "node_modules"));
  await symlink(root, join(folder, "node_modules/quorate"), "junction");
  const ports = [...(await freePorts(3))];
  const path = join(folder, "program.mjs");
  const moved = code.replaceAll(/(?<=127\.0\.0\.1:)\d+/g, () => String(ports.pop()));
  await writeFile(path, `process.chdir(${JSON.stringify(folder)});\n${moved}`);
  return path;
}

function said(child: Subprocess, text: string): Promise<void> {
  return until(`a program says "${text}"`, () => child.output.includes(text));
}

test("the README has no other programs than those that are run here", () => {
  expect(programs).toHaveLength(3);
});

test("the job of the README goes on in a second process when the first is ended", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("QUORATE_DISCOVER", "local");
  const path = await saved(
    `${job}await (await import("quorate")).defaultStore();\nconsole.log("ready");`,
  );
  const first = startProgram(path);
  await said(first, "report for");
  const second = startProgram(path);
  await said(second, "ready");
  first.signal("SIGINT");
  await first.exited;
  const before = second.output.length;
  await until("the second reports", () => second.output.includes("report for", before));
});

test("the typed state of the README says what is left, and ends", async () => {
  const child = startProgram(await saved(transformSync("stock.ts", typed).code));
  expect(await child.firstLine()).toBe("98 left");
  expect((await child.exited).status).toBe(0);
});

test("each RaftNode of the README applies the command", async () => {
  const child = startProgram(await saved(core));
  for (const id of [1, 2, 3]) await said(child, `${id} applies 42\n`);
  expect((await child.exited).status).toBe(0);
});
