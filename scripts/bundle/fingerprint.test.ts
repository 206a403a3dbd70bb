import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { fingerprintOf } from "./fingerprint.ts";

const inputs = [
  "package.json",
  "package-lock.json",
  "packages/a/package.json",
  "packages/a/src/room/a.ts",
  "packages/dashboard/index.html",
  ...["tsx", "css", "txt", "svg"].map((ending) => `packages/dashboard/src/room/a.${ending}`),
  "scripts/bundle/files.ts",
];
const others = ["packages/a/src/a.test.ts", "packages/a/test/a.ts", "packages/a/dist/a.d.ts"];

test("fingerprintOf changes with what the bundle is made from, and with nothing else", () => {
  const root = mkdtempSync(join(tmpdir(), "quorate-fingerprint-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const paths = [...inputs, ...others];
  for (const path of paths) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), "old");
  }
  const noticed = paths.filter((path) => {
    const before = fingerprintOf(root);
    writeFileSync(join(root, path), "new");
    return fingerprintOf(root) !== before;
  });
  expect(noticed).toEqual(inputs);
});
