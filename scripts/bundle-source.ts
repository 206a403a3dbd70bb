import { rmSync } from "node:fs";
import { join } from "node:path";
import { build } from "rolldown";
import { root, scratchFolder } from "./tree.ts";

/**
 * Bundles the module at `input` with the source of the packages in the checkout `tree`. Returns the path of the
 * file, which begins with `name`, and which is removed when this process exits, also after Ctrl-C.
 */
export async function bundleSource(input: string, name: string, tree: string): Promise<string> {
  // The scripts in the bundle find the repository from the place of their file.
  const file = join(scratchFolder(), `${name}-${process.pid}.js`);
  process.once("exit", () => rmSync(file, { force: true }));
  // Without a listener, the signal would end the process without that event.
  process.once("SIGINT", () => process.exit(130));
  await build({
    cwd: root,
    input,
    platform: "node",
    tsconfig: false,
    resolve: { conditionNames: ["@quorate/source", "node", "default"] },
    checks: { bundlerTimings: false },
    plugins: [
      {
        name: "tree",
        resolveId: {
          filter: { id: /^@quorate\// },
          handler(id) {
            return this.resolve(id, join(tree, "package.json"));
          },
        },
      },
    ],
    output: { file, codeSplitting: false },
  });
  return file;
}
