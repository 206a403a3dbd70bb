import { rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { outputOf } from "./child.ts";
import { pack } from "./install/project.ts";
import { docsIn, keepAsReleased } from "./promise/docs.ts";
import { planRelease } from "./release/edits.ts";
import { readTree, root } from "./tree.ts";

/**
 * `npm run release [-- --next VERSION]`: releases the version that the tree has. It dates the changelog, runs
 * all tests, packs the tarballs, commits and tags. A second commit sets
 * the next version, keeps the released docs for promise/check.ts, and empties its list of breaks. Nothing
 * leaves this machine: it prints the commands that publish.
 */
async function release(args: readonly string[]): Promise<void> {
  if (args.length > 0 && (args.length !== 2 || args[0] !== "--next")) {
    throw new RangeError("usage: npm run release [-- --next VERSION]");
  }
  const day = new Date().toISOString().slice(0, 10);
  const { version, changelog, next, afterwards } = planRelease(readTree(), day, args[1]);
  const changed = await git("status", "--short");
  if (changed !== "") throw new RangeError(`commit or remove these changes first:\n${changed}`);
  const tag = `v${version}`;
  if ((await git("tag", "--list", tag)) !== "") {
    throw new RangeError(`the tag ${tag} exists already`);
  }

  let tarballs: readonly string[];
  try {
    writeFileSync(join(root, changelog.path), changelog.text);
    tarballs = await testAndPack();
  } catch (error) {
    await git("restore", "--", changelog.path);
    throw error;
  }
  await git("commit", "--all", "--message", `house: release ${version}`);
  await git("tag", "--annotate", "--message", `Quorate ${version}`, tag);

  keepAsReleased(docsIn(root));
  for (const { path, text } of afterwards) writeFileSync(join(root, path), text);
  await outputOf("npm", ["install", "--package-lock-only", "--ignore-scripts", "--no-audit"]);
  await git("commit", "--all", "--message", `house: begin ${next}`);

  console.log(`\n${tag} is tagged, and ${next} has begun. To publish:\n\n  git push --follow-tags`);
  for (const path of tarballs) {
    console.log(`  npm publish --access public ./${relative(root, path)}`);
  }
}

async function testAndPack(): Promise<readonly string[]> {
  // Each stage has its own deadline, so this one only needs to be longer than all of those.
  const options = { show: true, timeoutMs: 24 * 3_600_000 };
  for (const tier of [["--first"], [], ["--special"]]) {
    await outputOf("npm", ["run", "test:all", "--", ...tier], options);
  }
  const folder = join(root, "tarballs");
  rmSync(folder, { recursive: true, force: true });
  return pack(["."], folder);
}

function git(...args: string[]): Promise<string> {
  return outputOf("git", args);
}

try {
  await release(process.argv.slice(2));
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = error instanceof RangeError ? 2 : 1;
}
