import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../tree.ts";
import { fingerprintOf } from "./fingerprint.ts";

/** Says what the bundle was made from. It is written last, so a build that was interrupted has none. */
const stamp = join(root, "dist/.fingerprint");

/**
 * Builds the package into dist/, unless that is up to date. `say` gets a line before and after the work. A
 * build that fails leaves the previous one as it is.
 */
export async function updateBundle(say: (line: string) => void): Promise<void> {
  const fingerprint = fingerprintOf(root);
  if (isBuilt(fingerprint)) return;
  say("Building Quorate into dist/. This is needed again only after its source has changed.");
  const before = performance.now();
  // Loading the bundler takes longer than finding out that it is not needed.
  const { builtFiles } = await import("./files.ts");
  const files = await builtFiles();
  rmSync(stamp, { force: true });
  rmSync(dirname(stamp), { recursive: true, force: true });
  for (const [path, content] of files) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  }
  writeFileSync(stamp, fingerprint);
  say(`Built in ${((performance.now() - before) / 1000).toFixed(1)} s.`);
}

function isBuilt(fingerprint: string): boolean {
  return existsSync(stamp) && readFileSync(stamp, "utf8") === fingerprint;
}
