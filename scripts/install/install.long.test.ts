import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { publint } from "publint";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { specifierOf, stemOf, subpaths } from "../bundle/subpaths.ts";
import { outputOf, runScript, runTool } from "../child.ts";
import { type Example, folderOf } from "../examples.ts";
import { addPackages } from "../platforms/tools/packages.ts";
import { docsIn } from "../promise/docs.ts";
import { partsOf, programsOf } from "../promise/programs.ts";
import { root } from "../tree.ts";
import { newProject, pack } from "./project.ts";

/** The first release of the oldest TypeScript that the guide names, and the types of Node.js. */
const oldest = ["typescript@5.6.2", "@types/node@26.6.13"];

const { path: scratch, remove } = mkdtempDisposableSync(join(tmpdir(), "quorate install "));
let tarballs: readonly string[];
beforeAll(async () => {
  tarballs = await pack(["."], join(scratch, "tarballs"));
});
afterAll(remove);

function node(folder: string, ...args: string[]): Promise<string> {
  return outputOf(process.execPath, args, { folder, timeoutMs: 240_000 });
}

/** Compiles `text` as each file in `words`, which may also have flags. Returns what the compiler says. */
async function compile(
  folder: string,
  mode: string,
  words: string[],
  text: string,
): Promise<string> {
  const files = words.filter((word) => !word.startsWith("--"));
  for (const file of files) writeFileSync(join(folder, file), text);
  const args = [
    ...["--module", mode === "bundler" ? "preserve" : mode, "--moduleResolution", mode],
    ...["--strict", "--declaration", "--target", "es2025", "--lib", "es2025"],
    ...["--singleThreaded", "--skipDefaultLibCheck"],
    ...["--types", "node", "--typeRoots", join(root, "node_modules/@types")],
  ];
  const { ok, how, output } = await runTool("tsc", [...args, ...words], { folder });
  return ok ? output : `${how}: ${output}`;
}

describe("a project that installs the tarball of quorate", () => {
  const folder = join(scratch, "new");
  const installed = join(folder, "node_modules/quorate");
  const command = join(folder, "node_modules/.bin/quorate");
  beforeAll(() => newProject(folder, tarballs));

  test("gets a manifest that tools find no fault with", async () => {
    const { messages } = await publint({ pkgDir: installed, pack: false, level: "warning" });
    expect(messages).toEqual([]);
  });

  test("gets the very same values by import and by require, which needs no ES module", async () => {
    const program = `
      const assert = require("node:assert/strict");
      const { exports } = require("quorate/package.json");
      const names = Object.keys(exports).slice(0, -1).map((path) => path.replace(".", "quorate"));
      const required = names.map((name) => ({ ...require(name) }));
      Promise.all(names.map((name) => import(name))).then((all) => {
        assert.deepEqual(all.map((each) => ({ ...each })), required);
        console.log(all.length);
      });`;
    const flag = "--no-experimental-require-module";
    expect(await node(folder, flag, "--eval", program)).toBe(`${subpaths.length}\n`);
  });

  test("has each entry also as ES modules, whose errors are those of the other form", async () => {
    const stems = subpaths.map((each) => [specifierOf(each), stemOf(each)]);
    const program = `
      import assert from "node:assert/strict";
      import { createRequire } from "node:module";
      const require = createRequire(process.cwd() + "/");
      const errors = new Set();
      for (const [specifier, stem] of ${JSON.stringify(stems)}) {
        const one = require(specifier);
        const other = await import("./node_modules/quorate/dist/" + stem + ".js");
        assert.deepEqual(Object.keys(other), Object.keys(one).sort());
        for (const [name, value] of Object.entries(one)) {
          if (!(value?.prototype instanceof Error)) continue;
          assert.notEqual(other[name], value);
          assert.equal(other[name].name, name);
          assert(Object.create(value.prototype) instanceof other[name], name);
          assert(Object.create(other[name].prototype) instanceof value, name);
          errors.add(name);
        }
      }
      console.log(errors.has("RaftError"), errors.has("SimFailure"));`;
    expect(await node(folder, "--input-type=module", "--eval", program)).toBe("true true\n");
  });

  test("compiles and runs typed state and a store without annotations", async () => {
    const text = `
      import { openStore, replicated, startReplica, type StoreChange } from "quorate";
      import { freePorts } from "quorate/testing";
      const id = 1;
      const cluster = { 1: "127.0.0.1:" + (await freePorts(1))[0] };
      let dataDir = "data-stock";

      const stock = replicated({
        initial: () => ({ items: {} as Record<string, number> }),
        commands: { take(state, item: string, n: number) { state.items[item] = -n; } },
        queries: { left: (state, item: string) => state.items[item] ?? 0 },
      });
      const replica = await startReplica({ id, cluster, dataDir, stateMachine: stock });
      await stock.on(replica).take("apple", 2);
      const left: number = await stock.on(replica).left("apple");
      await replica.close();
      dataDir = "data-store";

      export const store = await openStore({ id, cluster, dataDir });
      await store.put("config/rate", { perSecond: 100 });
      export const rate = await store.get("config/rate");
      await store.update("stock/42", (n = 0) => n - 1);
      const { value } = (await store.get("stock/42"))!;
      const written = Promise.resolve().then(() => store.put("config/new", true));
      for await (const change of store.watch("config/")) apply(change);

      function apply(change: StoreChange) {
        console.log(left, rate?.value.perSecond, value, change.key);
        void written.then(() => store.close());
      }
      await using other = await openStore({ inMemory: true });
      await using lease = await other.lease();
      export const signal: AbortSignal = lease.signal;`;
    expect(await compile(folder, "nodenext", ["--skipLibCheck", "both.mts"], text)).toBe("");
    expect(await node(folder, "both.mjs")).toBe("-2 100 -1 config/new\n");
  });

  test("serves the clients of etcd as its guide shows", async () => {
    const example = /```ts\n([^`]*createEtcdServer[^`]*)```/.exec(
      readFileSync(join(root, "docs/guides/etcd.md"), "utf8"),
    );
    const text = `${example?.[1]?.replace(":2379", ":0").replace('"data"', '"data-etcd"')}
      const body = JSON.stringify({ key: btoa("greeting") });
      const answer = await fetch(etcd.urls[0] + "/v3/kv/range", { method: "POST", body });
      console.log(atob(JSON.parse(await answer.text()).kvs[0].value));
      await etcd.close();
      await store.close();`;
    expect(await compile(folder, "nodenext", ["--skipLibCheck", "etcd.mts"], text)).toBe("");
    expect(await node(folder, "etcd.mjs")).toBe('"hello"\n');
  });

  test("runs simulations in threads", async () => {
    expect(await node(folder, command, "sim", "--seeds", "1-2", "--jobs", "2")).toContain(
      "0 failed",
    );
  });

  test.for(["node16", "nodenext", "bundler"])(
    "has types under %s, for both kinds of module",
    async (mode) => {
      const text = [
        ...subpaths.map((subpath, at) => `export * as part${at} from "${specifierOf(subpath)}";`),
        'import { RaftError, startReplica, type StartOptions } from "quorate";',
        'import { RaftError as OfCore, RaftNode } from "quorate/core";',
        "export const same: typeof RaftError = OfCore;",
        "// The declarations of this file have to name the types that are inferred here.",
        "export const ready = new RaftNode(1, [1]).ready();",
        "export const start = (options: StartOptions<string, number>) => startReplica(options);",
        "export const isTyped: unknown extends typeof ready ? false : true = true;",
      ].join("\n");
      expect(await compile(folder, mode, [`${mode}.mts`, `${mode}.cts`], text)).toBe("");
      if (mode === "node16") expect(await node(folder, "node16.cjs")).toBe("");
    },
  );

  test("starts the command", async () => {
    expect(await node(folder, command, "--help")).toContain("Usage: quorate");
  });
});

/** Whether a block is TypeScript in a page, and needs no other package. */
function suitsOldest({ path, language, code }: Example): boolean {
  return path.endsWith(".md") && language === "ts" && !/from "(?!quorate|node:|\.)/.test(code);
}

test("the oldest TypeScript compiles the declarations, and the programs of the manual", async () => {
  const guide = readFileSync(join(root, "docs/reference/compatibility.md"), "utf8");
  expect(oldest[0]).toContain(`@${/TypeScript (\d+\.\d+) or newer/.exec(guide)?.[1]}.`);

  const folder = join(scratch, "oldest");
  await newProject(folder, tarballs);
  await addPackages(folder, oldest);
  const entries = subpaths.map((each, at) => `export * as part${at} from "${specifierOf(each)}";`);
  const files = ["all.mts", "all.cts"];
  for (const name of files) writeFileSync(join(folder, name), entries.join("\n"));
  const programs = programsOf(docsIn(root)).filter((each) => partsOf(each).every(suitsOldest));
  expect(programs.length).toBeGreaterThan(30);
  for (const [number, { main, files: beside }] of programs.entries()) {
    for (const [name, { code }] of folderOf(main, beside)) {
      const path = join(`programs/${number}`, name);
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), code);
      files.push(path);
    }
  }
  writeFileSync(join(folder, "programs/package.json"), '{ "type": "module" }');
  const flags = "--noEmit --strict --module nodenext --target esnext --lib esnext --types node";
  const args = [
    ...flags.split(" "),
    "--allowImportingTsExtensions",
    "--skipDefaultLibCheck",
    ...files,
  ];
  const compiled = await runScript("node_modules/typescript/lib/tsc.js", args, { folder });
  expect(compiled).toMatchObject({ ok: true, output: "" });
});
