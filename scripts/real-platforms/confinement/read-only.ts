// Runs a database as a container with a read-only root does, which can write only to its volume.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { accessSync, constants, existsSync, mkdirSync } from "node:fs";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { outputOf } from "../../child.ts";

/** Lets a folder be written or not, in these namespaces alone. */
async function remount(path: string, mode: "ro" | "rw"): Promise<void> {
  await outputOf("mount", ["--rbind", path, path]);
  await outputOf("mount", ["--options", `remount,bind,${mode}`, path]);
}

const [home, volume] = [resolve("."), resolve("volume")];
mkdirSync(volume);
// These are all the folders in which SQLite tries to create a temporary file.
const places = ["/var/tmp", "/usr/tmp", "/tmp", home].filter((path) => existsSync(path));
for (const path of places) await remount(path, "ro");
await remount(volume, "rw");
for (const path of places) {
  assert.throws(() => accessSync(path, constants.W_OK), `${path} can be written`);
}

const program = fileURLToPath(new URL("../sqlite.mjs", import.meta.url));
execFileSync(process.execPath, [program, `${volume}/data`], { cwd: home, stdio: "inherit" });
