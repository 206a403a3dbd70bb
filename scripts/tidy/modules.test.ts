import { expect, test } from "vitest";
import { moduleOrder, modulesExist } from "./modules.ts";
import type { Finding, SourceText } from "./source.ts";

const layers = { wal: { "version.ts": "", "files/": "", "log/inner/": "", "log/": "" } };

function source(path: string, text = ""): SourceText {
  return { path: `packages/${path}`, text };
}

function said(findings: readonly Finding[]): string[] {
  return findings.map(({ line, message }) => `${line} ${message}`);
}

test.each([
  ["wal/src/log/a.ts", 'import "./b.ts"; import "./inner/b.ts"; import "../version.ts";'],
  ["wal/src/files/a.ts", 'import "@quorate/core"; new URL("../../bin/b.js", import.meta.url);'],
  ["wal/src/files/a.test.ts", 'import "../log/b.ts";'],
  ["wal/src/testing.ts", 'import "./log/b.ts";'],
  ["wire/src/a.ts", 'import "./b.ts";'],
])("moduleOrder allows %s to say %s", (path, text) => {
  expect(moduleOrder(source(path, text), layers)).toEqual([]);
});

test.each([
  ["files/", 'import type { B } from "../log/b.ts";', "log/"],
  ["files/", 'await import("../log/b.ts");', "log/"],
  ["log/inner/", 'import "../b.ts";', "log/"],
  ["log/", 'import "../index.ts";', "index.ts"],
])("moduleOrder forbids %s to say %s", (module, text, other) => {
  expect(said(moduleOrder(source(`wal/src/${module}a.ts`, `\n${text}`), layers))).toEqual([
    `2 ${module} imports from ${other}, which is not above it`,
  ]);
});

test.each([
  ["base/components.ts", 'import type { Components } from "../loop/components.ts";', 0],
  ["base/components.ts", 'import { type Components } from "../loop/components.ts";', 1],
  ["base/components.ts", 'import type { ReplicaLoop } from "../loop/loop.ts";', 1],
  ["base/events.ts", 'import type { Components } from "../loop/components.ts";', 1],
])("moduleOrder excepts only the types that are listed: %s with %s", (path, text, count) => {
  expect(moduleOrder(source(`runtime/src/${path}`, text))).toHaveLength(count);
});

test.each(["wal/src/a.ts", "wal/src/new/index.ts", "wal/src/log/new/a.ts", "wire/src/new/a.ts"])(
  "moduleOrder finds that %s has no module",
  (path) => {
    expect(said(moduleOrder(source(path), layers))).toEqual([
      "1 the file has no module in scripts/tidy/module-layers.ts",
    ]);
  },
);

test("modulesExist counts neither tests, nor inner modules, nor other packages", () => {
  const files = [
    { path: "scripts/tidy/module-layers.ts", text: "" },
    source("wal/src/version.ts"),
    source("wal/src/files/a.ts"),
    source("wal/src/log/inner/a.ts"),
    source("wal/src/log/a.test.ts"),
    source("sim/src/log/a.ts"),
  ];
  expect(said(modulesExist(files, layers))).toEqual([
    "1 there is no code in packages/wal/src/log/",
  ]);
});
