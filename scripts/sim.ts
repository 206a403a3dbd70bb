import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { bundleSource } from "./bundle-source.ts";
import { root } from "./tree.ts";

// `npm run sim`: runs the command `sim` from the source, with the services that the package does not ship.

function run(...args: readonly string[]): number {
  return spawnSync(process.execPath, args, { stdio: "inherit" }).status ?? 1;
}

const options = process.argv.slice(2);
if (options.includes("--open")) {
  // Only the build has the dashboard, and that shows only the services of the build.
  process.exitCode =
    run(join(root, "scripts/bundle.ts")) || run(join(root, "bin/quorate.js"), "sim", ...options);
} else {
  const file = await bundleSource(join(root, "packages/cli/test/sim-main.ts"), "sim", root);
  process.exitCode = run(file, "sim", ...options);
}
