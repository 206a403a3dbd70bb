import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Example, filesBeside } from "../examples.ts";
import type { ProcessGroup, ProcessOptions } from "../processes/group.ts";
import { root } from "../tree.ts";
import { blocksOf } from "./blocks.ts";

/** Changes the code of a block before it is saved. */
export type Edit = (code: string) => string;

/** An empty folder for ES modules, in which `quorate` and the repository's dev dependencies resolve. */
export function emptyProject(processes: ProcessGroup): string {
  const above = processes.directory();
  symlinkSync(join(root, "node_modules"), join(above, "node_modules"), "junction");
  writeFileSync(join(above, "package.json"), '{ "type": "module" }');
  const folder = join(above, "project");
  mkdirSync(folder);
  return folder;
}

/**
 * Saves the block that `page` marks with `<!-- file: NAME -->` in `folder`, with the page's other files
 * beside it, and returns its path. Among several blocks of that name, `version` chooses: 0 is the first, and
 * the default is the last.
 */
export function savedBlock(
  page: string,
  name: string,
  folder: string,
  { version = -1, edit }: { readonly version?: number; readonly edit?: Edit } = {},
): string {
  const blocks = blocksOf(page);
  const block = blocks.filter(({ markers }) => markers?.["file"] === name).at(version);
  if (block === undefined) throw new RangeError(`${page} has no such block: ${name}`);
  saveFiles(filesBeside(block, blocks), folder, edit);
  return join(folder, name);
}

/** Saves blocks under their names. Node.js runs no decorator, so NestJS's mark of a service is left out. */
export function saveFiles(
  files: ReadonlyMap<string, Pick<Example, "code">>,
  folder: string,
  edit: Edit = (code) => code,
): void {
  for (const [name, { code }] of files) {
    const path = join(folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `${edit(code).replace(/^@Injectable\(\)$/m, "")}\n`);
  }
}

/** How to start a program in `folder`, with no other variables of Quorate than those in `env`. */
export function inProject(folder: string, env: ProcessOptions["env"] = {}): ProcessOptions {
  return {
    cwd: folder,
    inherits: (name) => !name.startsWith("QUORATE_") && name !== "FORCE_COLOR",
    // To read the machine's authorities doubles the time in which Node.js starts.
    env: { NO_COLOR: "1", NODE_EXTRA_CA_CERTS: "", ...env },
  };
}
