import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { bundleSource } from "./bundle-source.ts";
import { root } from "./tree.ts";

// `node scripts/swarm.ts`: bundles the sorting of failed seeds and the program of `npm run sim`, and runs them.

const file = await bundleSource(join(root, "packages/sim/test/swarm/main.ts"), "swarm", root);
const sim = await bundleSource(join(root, "packages/cli/test/sim-main.ts"), "sim", root);
const { status } = spawnSync(process.execPath, [file, sim, ...process.argv.slice(2)], {
  cwd: root,
  stdio: "inherit",
});
process.exitCode = status ?? 1;
