import {
  existsSync,
  mkdtempDisposableSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { bundle } from "../bundle/bundler.ts";
import { outputOf, runScript } from "../child.ts";
import { at, parseJson, textsOf } from "../json.ts";
import { manualPages } from "../manual/blocks.ts";
import { testProcesses } from "../processes/of-test.ts";
import { needs } from "../suite/needs.ts";
import { linksResolve } from "../tidy/links.ts";
import { root } from "../tree.ts";
import { gitIgnores } from "./git-ignores.ts";
import { newProject, pack } from "./project.ts";
import { programOf, sizeLimits } from "./sizes.ts";

const { path: scratch, remove } = mkdtempDisposableSync(join(tmpdir(), "quorate install "));
afterAll(remove);

function node(folder: string, ...args: string[]): Promise<string> {
  return outputOf(process.execPath, args, { folder, timeoutMs: 240_000 });
}

/** The text of a module in `folder`, and of all that it imports at once. */
function loadedWith(folder: string, name: string): readonly string[] {
  const names = new Set([name]);
  const texts: string[] = [];
  for (const each of names) {
    const text = readFileSync(join(folder, each), "utf8");
    texts.push(text);
    for (const [, other = ""] of text.matchAll(/(?<!=>)require\("\.\/([^"]+)"/g)) names.add(other);
  }
  return texts;
}

describe("the command that installs from a clone", () => {
  test("is the same in the tutorial as in the README, whose line a platform runs", () => {
    const page = "docs/start/tutorial.md";
    const commandIn = (path: string): string | undefined =>
      /^(npm .*?install\S*) \.\.\//m.exec(readFileSync(join(root, path), "utf8"))?.[1];
    expect(commandIn(page)).toMatch(/install\.ts$/);
    expect(commandIn(page)).toBe(commandIn("README.md"));
  });

  test.for([
    { args: [], message: "usage: " },
    { args: ["--help"], message: "usage: " },
    { args: ["my", "app"], message: "usage: " },
    { args: [root], message: "and not that of Quorate" },
  ])("refuses wrong arguments (%#) with: $message", async ({ args, message }) => {
    const installer = join(root, "scripts/install.ts");
    const { how, output } = await runScript(installer, args, { folder: scratch });
    expect(output).toContain(message);
    expect(how).toBe("exited with status 2");
  });

  test.for([
    { setUp: "true", ignored: false },
    { setUp: "git init", ignored: false },
    { setUp: "echo '*.tgz' > app/.gitignore", ignored: true },
    { setUp: "git init; echo '*.tgz' > .gitignore", ignored: true },
    {
      setUp: "git init; echo '*.tgz' > .gitignore; echo '!*.tgz' > app/.gitignore",
      ignored: false,
    },
    { setUp: "git init; echo '*.tgz' > .gitignore; git add -f app/quorate.tgz", ignored: false },
  ])("knows whether git ignores the tarball after: $setUp", async ({ setUp, ignored }) => {
    needs("a POSIX shell");
    const folder = mkdtempSync(join(scratch, "git "));
    // The developer's own rules must not count.
    vi.stubEnv("GIT_CONFIG_GLOBAL", "/dev/null").stubEnv("XDG_CONFIG_HOME", folder);
    onTestFinished(() => void vi.unstubAllEnvs());
    await outputOf("sh", ["-ec", `mkdir app; touch app/quorate.tgz; ${setUp}`], { folder });
    expect(await gitIgnores(join(folder, "app"), "quorate.tgz")).toBe(ignored);
  });
});

describe("a project that installs the tarball of quorate", () => {
  const folder = join(scratch, "new");
  const installed = join(folder, "node_modules/quorate");
  let tarball = "";
  beforeAll(async () => {
    [tarball = ""] = await pack(["."], join(scratch, "tarballs"));
    await newProject(folder, [tarball]);
  });

  test("runs the job of the README", async () => {
    const readme = readFileSync(join(installed, "README.md"), "utf8");
    const [, code = ""] = /```ts\n(import \{ schedule \}[^]*?)```/.exec(readme) ?? [];
    writeFileSync(join(folder, "job.mjs"), code);
    const job = testProcesses().node(["job.mjs"], {
      cwd: folder,
      env: { QUORATE_DISCOVER: "local" },
    });
    const line = new Promise((resolve) => job.onLine("stdout", resolve));
    expect(await job.awaiting("a line", line)).toMatch(/^report for/);
  });

  test("starts the command", async () => {
    expect(await node(folder, "node_modules/quorate/bin/quorate.js", "--version")).toMatch(/^\d/);
  });

  test("gets one package, from a tarball of less than 6 MB", () => {
    const names = readdirSync(join(folder, "node_modules"));
    expect(names.filter((name) => !name.startsWith("."))).toEqual(["quorate"]);
    expect(statSync(tarball).size).toBeLessThan(6_000_000);
  });

  test("gets no script that npm would run at installation, or warn of", () => {
    const manifest = parseJson(readFileSync(join(installed, "package.json"), "utf8"));
    const names = [...textsOf(at(manifest, "scripts")).keys()];
    expect(names).toContain("test");
    expect(names.filter((name) => /^((pre|post)?install|prepare)$/.test(name))).toEqual([]);
  });

  test("gets every page of the manual, so that the path at the end of a warning exists", () => {
    const pages = [
      "quorate/docs/guides/troubleshooting.md",
      ...manualPages().map((page) => `quorate/${page}`),
    ];
    expect(pages.filter((page) => !existsSync(join(folder, "node_modules", page)))).toEqual([]);
  });

  test("can see every picture, and follow every link, without the repository", () => {
    const pages = readdirSync(installed, { recursive: true, encoding: "utf8" })
      .filter((path) => path.endsWith(".md"))
      .map((path) => path.replaceAll("\\", "/"))
      .map((path) => ({ path, text: readFileSync(join(installed, path), "utf8") }));
    expect(pages.map(({ path }) => path)).toContain("docs/guides/deploy.md");
    expect(linksResolve(pages, (path) => existsSync(join(installed, path)))).toEqual([]);
  });

  test("gets the licences of what is bundled, also of what that depends on", () => {
    const notices = readFileSync(join(installed, "dist/NOTICES.md"), "utf8");
    for (const name of [
      "commander",
      "pino",
      "sonic-boom",
      "@prometheus-io/client",
      "cli-table3",
      "preact",
    ]) {
      expect(notices).toContain(`\n## ${name} `);
    }
    expect(notices).toContain("Permission is hereby granted");
    expect(notices).toContain("Buf Technologies");
  });

  test("can replace a function of what it has required, as mocks do", async () => {
    const program = 'const all = require("quorate"); all.schedule = () => 1; all.schedule()';
    expect(await node(folder, "--print", program)).toBe("1\n");
  });

  test.for(sizeLimits)("bundles $name of $specifier in under $bytesMax bytes", async (limit) => {
    const input = join(folder, `${limit.name}.mjs`);
    writeFileSync(input, programOf(limit));
    const output = await bundle({
      input,
      resolve: { conditionNames: ["module", "node", "default"] },
      output: { minify: true },
    });
    expect(output).toHaveLength(1);
    expect(output[0].code.length).toBeLessThan(limit.bytesMax);
  });

  test("loads the code of hosts only when one is started", () => {
    const dist = join(installed, "dist");
    const chunk = readdirSync(dist).find((name) => /^host-.*\.cjs$/.test(name)) ?? "";
    const hasHosts = (name: string): boolean =>
      loadedWith(dist, name).some((text) => text.includes("RunningHost"));
    expect([chunk, "index.cjs", "testing.cjs"].filter(hasHosts)).toEqual([chunk]);
  });

  test("gets connectStore without loading HTTP until it is called", async () => {
    const program = `[require("quorate").connectStore.name,
      process.moduleLoadList.includes("NativeModule _http_client")].join()`;
    writeFileSync(join(folder, "lazy.cjs"), `console.log(${program})`);
    expect(await node(folder, "lazy.cjs")).toBe("connectStore,false\n");
  });

  test("starts put from a few small files, without the core or the store", () => {
    const dist = join(installed, "dist");
    const main = readFileSync(join(dist, "main.cjs"), "utf8");
    const [, chunk = ""] = /require\("\.\/([^"]+)"\)[^;\n]*addSingleKeyCommands/.exec(main) ?? [];
    const texts = new Set([...loadedWith(dist, "main.cjs"), ...loadedWith(dist, chunk)]);
    expect(texts.size).toBeLessThan(12);
    expect([...texts].join("").length).toBeLessThan(370_000);
  });

  test("gets stack traces with names, and types with their comments", async () => {
    const program = 'try { new (require("quorate/core").RaftNode)(0, []) } catch (e) { e.stack }';
    const stack = await node(folder, "--print", program);
    expect(stack).toMatch(/at newState .*:\d{3,}:\d{1,2}\)[^]*at new RaftNode /);
    expect(readFileSync(join(installed, "dist/sim.d.cts"), "utf8")).toContain("/** ");
  });

  test("loads no replica for a client of the store, or at the import of the main entry point", () => {
    const dist = join(installed, "dist");
    const chunk = readdirSync(dist).find((name) => /^store-client-.*\.cjs$/.test(name)) ?? "";
    const hasReplica = (name: string): boolean =>
      loadedWith(dist, name).some((text) => text.includes("ReplicaLoop"));
    const entries = [chunk, "client.cjs", "index.cjs", "testing.cjs"];
    expect(entries.filter(hasReplica)).toEqual(["testing.cjs"]);
  });

  test("loads etcd's API only when asked", () => {
    for (const name of ["index", "server", "main"]) {
      expect(loadedWith(join(installed, "dist"), `${name}.cjs`).join()).not.toContain(
        "etcdserverpb",
      );
    }
  });
});
