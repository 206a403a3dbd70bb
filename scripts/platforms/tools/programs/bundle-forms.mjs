// Bundles application.mjs into the folder that is its argument: with each bundler, as CommonJS and as an ES
// module, minified and not. Prints only warnings.
import { isBuiltin } from "node:module";
import { join } from "node:path";
import { promisify } from "node:util";
import commonjs from "@rollup/plugin-commonjs";
import { nodeResolve } from "@rollup/plugin-node-resolve";
import { build, transform } from "esbuild";
import { rollup } from "rollup";
import webpack from "webpack";

const [, , path] = process.argv;
const input = "./application.mjs";

function withEsbuild(file, options) {
  const common = { bundle: true, platform: "node", logLevel: "warning" };
  return build({ ...common, ...options, entryPoints: [input], outfile: join(path, file) });
}

async function withWebpack(filename, { format, minify }) {
  const module = format === "esm";
  const stats = await promisify(webpack)({
    entry: input,
    target: "node26",
    mode: minify ? "production" : "development",
    experiments: { outputModule: module },
    output: { path, filename, module },
  });
  if (stats.hasErrors() || stats.hasWarnings()) console.log(stats.toString("errors-warnings"));
}

const rolledUp = await rollup({
  input,
  plugins: [nodeResolve(), commonjs()],
  external: (id) => isBuiltin(id),
});

function withRollup(file, { format, minify }) {
  const minifier = { renderChunk: (code) => transform(code, { minify, format }) };
  return rolledUp.write({ file: join(path, file), format, plugins: [minify && minifier] });
}

for (const [format, ending] of Object.entries({ cjs: "cjs", esm: "mjs" })) {
  for (const minify of [false, true]) {
    const rest = `${minify ? ".min" : ""}.${ending}`;
    await withEsbuild(`esbuild${rest}`, { format, minify });
    await withWebpack(`webpack${rest}`, { format, minify });
    await withRollup(`rollup${rest}`, { format, minify });
  }
  // Without the condition `module`, a bundler takes the CommonJS form, whose texts are in ES modules.
  await withEsbuild(`esbuild-commonjs.${ending}`, { format, conditions: [] });
}
