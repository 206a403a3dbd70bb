import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { brotliCompressSync } from "node:zlib";
import { build } from "rolldown";
import { licensePlugin } from "rolldown-license-plugin";
import { noticesOf, withNotices } from "../bundle/notices.ts";
import { outputOf } from "../child.ts";

/** Starts the command as its launcher does, which called `runCommandLine` before there was `main`. */
function launcherIn(folder: string): string {
  if (existsSync(join(folder, "packages/host"))) return launcherAndLibrary(folder);
  const ownPackage = "./packages/cli/src/main.ts";
  const hasPackage = existsSync(join(folder, ownPackage));
  return `import * as exported from "${hasPackage ? ownPackage : "./packages/server/src/cli/main.ts"}";
const { main, runCommandLine } = { ...exported };
if (main === undefined) process.exitCode = await runCommandLine(process.argv.slice(2));
else await main();
`;
}

/**
 * No command starts a host. So since there are hosts, a program can also import the module as `quorate`, and as
 * `quorate/sqlite` and `quorate/connect` if the revision has those.
 */
function launcherAndLibrary(folder: string): string {
  const entries = ["app/src/index.ts", "app/src/sqlite.ts", "client/src/connect.ts"]
    .map((path) => `./packages/${path}`)
    .filter((path) => existsSync(join(folder, path)))
    .map((path) => `export * from "${path}";`);
  return `import { realpathSync } from "node:fs";
import { main } from "./packages/cli/src/main.ts";
${entries.join("\n")}
if (realpathSync(process.argv[1]) === import.meta.filename) await main();
`;
}

/**
 * The command of `commit` as one compressed module, with the libraries that its lock file names and without
 * the simulator. The same commit and bundler give the same bytes. Works in the empty `folder`.
 */
export async function packedProgram(commit: string, folder: string): Promise<Uint8Array> {
  await outputOf("git", ["archive", "--output", join(folder, "source.tar"), commit]);
  await outputOf("tar", ["-xf", "source.tar"], { folder });
  await outputOf("npm", ["ci", "--ignore-scripts", "--no-audit"], { folder });
  await writeFile(join(folder, "launcher.js"), launcherIn(folder));
  let notices = "";
  const { output } = await build({
    cwd: folder,
    input: "launcher.js",
    external: ["@node-rs/crc32", /^\.\/sim[-/]commands\.ts$/],
    plugins: [
      licensePlugin({
        done: (libraries) => void (notices = noticesOf(libraries.map(withNotices))),
      }),
    ],
    write: false,
    platform: "node",
    tsconfig: false,
    transform: { target: "node26" },
    resolve: { conditionNames: ["@quorate/source", "node", "default"] },
    experimental: { attachDebugInfo: "none" },
    checks: { bundlerTimings: false },
    output: { comments: false, codeSplitting: false },
  });
  return brotliCompressSync(output[0].code + notices.replaceAll(/^/gm, "// "));
}
