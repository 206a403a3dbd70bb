import { platforms, runPlatforms } from "./platforms/stages.ts";
import { chosenStages, summary } from "./stage.ts";

// `npm run platforms`: installs the package outside the repository, and tries it wherever it should work.
// `-- --only bun` tries one platform. The second tier tries all of them.
//
// - Small programs run in Node.js, Bun, Deno and Chromium. A new check is a file in
//   platforms/programs, and a line in platforms/trials.ts. The check with a stalled disk holds the system
//   calls of its program, which needs Linux 5.5 or newer.
// - The examples for Next.js and NestJS run in the real tools, and esbuild, webpack and Rollup bundle
//   programs. A check visits an application with `fetchFresh`, since a busy server resets idle connections.
// - `clone` and `git` build the last commit with npm 12, and install it with the manual's commands.
//   `npm-11` and `npm-12` try upgrades, later installs and dependencies on a folder. They need no build,
//   since they install a small repository with the package's scripts. `pnpm` and `yarn-1` try the git URL of
//   the last commit, and a tarball. `older-node` checks that Node.js 24 is refused with a clear message.
// - `windows` and `macos-branches` imitate those systems on Linux. The first needs Wine 10 (`apt-get install
//   wine wine64` on Debian 13), and takes Node.js for Windows from the package registry or from `WINDOWS_NODE_BIN`.
//
// Runtimes and tools come from the package registry at pinned versions, and stay in node_modules/.cache.
const stages = chosenStages(platforms, process.argv.slice(2));
const tally = await runPlatforms(stages, console.log);
console.log(summary(tally));
process.exitCode = tally.failures.length === 0 ? 0 : 1;
