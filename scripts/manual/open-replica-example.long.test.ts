import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Example } from "../examples.ts";
import { testProcesses } from "../processes/of-test.ts";
import { root } from "../tree.ts";
import { runBlock } from "./run.ts";

function blockOf(file: string): Example {
  const path = "examples/open-replica";
  const code = readFileSync(join(root, path, file), "utf8");
  return { path, line: 1, language: "ts", code, markers: { file } };
}

test.for(["main.ts", "conformance.ts"])(
  "examples/open-replica/%s prints what it says",
  async (file) => {
    const beside = ["disk.ts", "network.ts"].map(blockOf);
    await expect(runBlock(blockOf(file), beside, testProcesses())).resolves.toBeUndefined();
  },
);
