// The limits that a user learns only from the manual, and that must survive when a page is shortened.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { clientVersion } from "../processes/minio.ts";
import { root } from "../tree.ts";

test.for([
  ["jobs.md", "Failures and retries", /exhausts the memory[^]*`retryDelayMs`[^]*child process/],
  ["locks.md", "Presence", /separate names/],
  ["store.md", "Consistency of reads", /lease read can be stale if .* stands still/],
  ["embed.md", "Reads", /lease read can be stale if .* stands still/],
  ["backups.md", "Set up backups", `--save-exact @aws-sdk/client-s3@${clientVersion}`],
] as const)("%s keeps its warning under %j", ([page, heading, words]) => {
  const text = readFileSync(join(root, "docs/guides", page), "utf8");
  const [, rest = ""] = text.split(`## ${heading}\n`);
  expect(rest.split("\n## ")[0]).toMatch(words);
});
