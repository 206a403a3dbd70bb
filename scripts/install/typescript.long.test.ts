import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { specifierOf, subpaths } from "../bundle/subpaths.ts";
import { runScript } from "../child.ts";
import { addPackages } from "../platforms/tools/packages.ts";
import { root } from "../tree.ts";
import { newProject, removeTarballs, tarballs } from "./project.ts";

/** The first release of the oldest TypeScript that the guide names, and types of Node.js that it reads. */
const oldest = ["typescript@4.7.2", "@types/node@20.11.30"];

afterAll(removeTarballs);

test("the oldest TypeScript compiles the declarations, and the programs of all releases", async () => {
  const guide = readFileSync(join(root, "docs/guides/install.md"), "utf8");
  expect(oldest[0]).toContain(`@${/TypeScript (\d+\.\d+) or newer/.exec(guide)?.[1]}.`);

  const folder = mkdtempSync(join(tmpdir(), "quorate-typescript-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  await newProject(folder, (await tarballs()).all);
  await addPackages(folder, oldest);
  cpSync(join(root, "scripts/api/programs"), join(folder, "programs"), { recursive: true });
  const entries = subpaths.map((each, at) => `export * as part${at} from "${specifierOf(each)}";`);
  for (const name of ["all.mts", "all.cts"]) {
    writeFileSync(join(folder, "programs", name), entries.join("\n"));
  }
  const files = readdirSync(join(folder, "programs"), { recursive: true, encoding: "utf8" })
    .filter((name) => /\.[cm]ts$/.test(name))
    // The guide says that this needs a newer one.
    .filter((name) => !name.endsWith("generic-state.mts"))
    .map((name) => join("programs", name));
  const flags = "--noEmit --strict --module nodenext --target es2022 --lib es2022 --types node";
  const args = [...flags.split(" "), ...files];
  const compiled = await runScript("node_modules/typescript/lib/tsc.js", args, { folder });
  expect(compiled).toMatchObject({ ok: true, output: "" });
});
