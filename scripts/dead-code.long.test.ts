import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { checkDeadCode } from "./dead-code.ts";
import { root } from "./tree.ts";

const alive = {
  "knip.json": readFileSync(join(root, "knip.json"), "utf8"),
  "package.json": '{ "workspaces": ["packages/core"], "devDependencies": { "vitest": "*" } }',
  "packages/core/package.json": '{ "name": "core", "exports": "./src/index.ts" }',
  "packages/core/src/index.ts": 'import "./used.ts";',
  "packages/core/src/used.ts": "",
  "packages/core/src/used.test.ts": 'import "vitest"; import "../test/cluster.ts";',
  "packages/core/test/cluster.ts": "",
};

const dead = {
  "packages/core/src/unused.ts": "",
  "packages/core/test/unused.ts": "",
  "packages/core/src/ping.ts": 'import "./pong.ts";',
  "packages/core/src/pong.ts": 'import "./ping.ts";',
};

test("the check refuses files that nothing reaches", async () => {
  const folder = mkdtempSync(join(tmpdir(), "quorate-dead-code-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  for (const [path, text] of Object.entries({ ...alive, ...dead })) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  const { ok, details } = await checkDeadCode(folder);
  expect(new Set(details.match(/^packages\/\S+\.ts/gm))).toEqual(new Set(Object.keys(dead)));
  expect(ok).toBe(false);
});
