import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "../child.ts";

/**
 * Whether `git add .` in `folder` would leave out the file `name`. For a folder that is in no repository, the
 * answer is the one that would hold after `git init`. It is false if git is not installed.
 */
export async function gitIgnores(folder: string, name: string): Promise<boolean> {
  const succeeds = async (...words: string[]): Promise<boolean> =>
    (await run("git", words, { folder })).ok;
  if (await succeeds("rev-parse")) return succeeds("check-ignore", name);
  using empty = mkdtempDisposableSync(join(tmpdir(), "quorate-git-"));
  await succeeds("init", "--bare", empty.path);
  return await succeeds("--git-dir", empty.path, "--work-tree", ".", "check-ignore", name);
}
