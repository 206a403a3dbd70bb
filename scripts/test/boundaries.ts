import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type Tool, packages, type Probe } from "./boundary-probes.ts";
import { runTool } from "../child.ts";
import { at, listOf, parseJson, textAt } from "../json.ts";
import { packageOrder } from "../tidy/imports.ts";
import { mathByMembers } from "../tidy/purity.ts";
import { root } from "../tree.ts";

/** A probe, and who refused it. */
export interface Probed {
  readonly probe: Probe;
  readonly refusedBy: readonly Tool[];
}

/**
 * Writes probes into a copy of the repository with its real configuration but empty packages, and asks the
 * compiler, the linter and the repository checks about each.
 */
export async function tryProbes(asked: readonly Probe[]): Promise<readonly Probed[]> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-boundaries-"));
  try {
    build(folder, asked);
    const refused: Record<Tool, ReadonlySet<string>> = {
      compiler: await compile(folder, asked),
      lint: await lint(folder),
      tidy: new Set(asked.filter(isUntidy).map(({ path }) => path)),
    };
    const tools: readonly Tool[] = ["compiler", "lint", "tidy"];
    return asked.map((probe) => {
      return { probe, refusedBy: tools.filter((one) => refused[one].has(probe.path)) };
    });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function build(folder: string, asked: readonly Probe[]): void {
  const modules = join(folder, "node_modules");
  mkdirSync(join(modules, "@quorate"), { recursive: true });
  // The types of Node.js are installed, as in the repository: the boundary is that packages do not see them.
  for (const name of ["@types", "oxlint-tsgolint", ".bin"]) {
    symlinkSync(join(root, "node_modules", name), join(modules, name), "junction");
  }
  for (const file of ["tsconfig.base.json", ".oxlintrc.json", "package.json"]) {
    cpSync(join(root, file), join(folder, file));
  }
  for (const rule of packages) {
    mkdirSync(join(folder, rule.folder, "src"), { recursive: true });
    for (const file of ["package.json", "tsconfig.json"]) {
      cpSync(join(root, rule.folder, file), join(folder, rule.folder, file));
    }
    // Beside the entries one more, since the compiler reports each foreign file only once.
    for (const file of ["src/index.ts", "src/internal.ts", "src/inside.ts"]) {
      writeFileSync(join(folder, rule.folder, file), "export const here: boolean = true;\n");
    }
    symlinkSync(join(folder, rule.folder), join(modules, rule.name), "junction");
  }
  for (const { path, code } of asked) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), code);
  }
}

/** The files that the compiler refuses. */
async function compile(folder: string, asked: readonly Probe[]): Promise<ReadonlySet<string>> {
  const probed = packages.filter(({ name }) => asked.some((probe) => probe.package === name));
  const projects = probed.map((rule) => rule.folder);
  const { output } = await runTool("tsc", ["--build", "--pretty", "false", ...projects], {
    folder,
  });
  return new Set(
    [...output.matchAll(/^(\S+?\.ts)\(\d+,\d+\): error/gm)].map(([, path = ""]) => path),
  );
}

/** The files in which the linter finds a violation of its rules for boundaries. */
async function lint(folder: string): Promise<ReadonlySet<string>> {
  const { output } = await runTool("oxlint", ["--format=json"], { folder });
  const refused = new Set<string>();
  for (const diagnostic of listOf(at(parseJson(output), "diagnostics"))) {
    const rule = textAt(diagnostic, "code") ?? "";
    if (!/no-restricted|no-nodejs-modules/.test(rule)) continue;
    refused.add(textAt(diagnostic, "filename") ?? "");
  }
  return refused;
}

function isUntidy({ path, code }: Probe): boolean {
  const file = { path, text: code };
  return packageOrder(file).length + mathByMembers(file).length > 0;
}
