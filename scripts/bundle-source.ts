import { join } from "node:path";
import { build } from "rolldown";
import { root } from "./tree.ts";

/**
 * Bundles the module at `input` with the source of the packages in the checkout `tree`. Returns the path of the
 * file, which begins with `name`, and which the caller removes.
 */
export async function bundleSource(input: string, name: string, tree: string): Promise<string> {
  // The scripts in the bundle find the repository from the place of their file.
  const file = join(root, `scripts/dist/${name}-${process.pid}.js`);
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
