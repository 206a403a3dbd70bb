// Bundles programs into the folder that is its argument, with the least options. Prints only warnings.
import { readdirSync } from "node:fs";
import { isBuiltin } from "node:module";
import { join } from "node:path";
import { promisify } from "node:util";
import commonjs from "@rollup/plugin-commonjs";
import { nodeResolve } from "@rollup/plugin-node-resolve";
import { build, transform } from "esbuild";
import { rollup } from "rollup";
import webpack from "webpack";

const [, , path] = process.argv;

function withEsbuild(input, file, options) {
  const common = { bundle: true, platform: "node", logLevel: "warning" };
  return build({ ...common, ...options, entryPoints: [input], outfile: join(path, file) });
}

async function withWebpack(entry, filename, optimization) {
  const stats = await promisify(webpack)({
    entry,
    target: "node",
    mode: "production",
    optimization,
    output: { path, filename },
  });
  process.stdout.write(
    stats.toString("errors-warnings").replace(/^webpack compiled successfully$/, ""),
  );
}

async function withRollup(input, file, plugins) {
  const bundle = await rollup({ input, plugins, external: (id) => isBuiltin(id) });
  await bundle.write({ file: join(path, file) });
}

// A whole application. Webpack is slow to minify one, which is left to bundle-forms.mjs.
await withEsbuild("bundled.mjs", "app/esbuild.cjs");
await withEsbuild("bundled.mjs", "app/esbuild.mjs", { format: "esm", minify: true });
await withWebpack("./bundled.mjs", "app/webpack.cjs", { minimize: false });
await withRollup("bundled.mjs", "app/rollup.mjs", [nodeResolve(), commonjs()]);

// Programs that use one name. Rollup has no minifier, and gets no plugin for CommonJS.
const minifier = { renderChunk: (code) => transform(code, { minify: true, format: "esm" }) };
for (const name of readdirSync("small")) {
  const input = `./small/${name}`;
  await withEsbuild(input, `${name}/esbuild.mjs`, { format: "esm", minify: true });
  await withWebpack(input, `${name}/webpack.cjs`);
  await withRollup(input, `${name}/rollup.mjs`, [nodeResolve(), minifier]);
}
