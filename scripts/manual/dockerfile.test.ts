import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../processes/of-test.ts";
import { needs } from "../suite/needs.ts";
import { emptyProject } from "./project.ts";

test("the Dockerfile for applications leaves a copied data directory out of the image", () => {
  needs("a POSIX shell");
  const cwd = emptyProject(testProcesses());
  const files = readdirSync(cwd);
  mkdirSync(join(cwd, "quorate-data"));
  writeFileSync(join(cwd, "quorate-data/secret"), "");
  const text = readFileSync(new URL("../../examples/deploy/Dockerfile", import.meta.url), "utf8");
  const steps = Array.from(text.matchAll(/^RUN (.*)/gm), ([, step]) => step);
  execFileSync("sh", ["-ec", ["npm() { :; }", ...steps].join("\n")], { cwd });
  expect(readdirSync(cwd)).toEqual(files);
});
