// Bundles bundled.mjs into the folder that is its argument, with the least options. Prints only warnings.
import { join } from "node:path";
import { promisify } from "node:util";
import { build } from "esbuild";
import webpack from "webpack";

const [, , path] = process.argv;
const common = {
  entryPoints: ["bundled.mjs"],
  bundle: true,
  platform: "node",
  logLevel: "warning",
};
await build({ ...common, outfile: join(path, "esbuild.cjs") });
await build({ ...common, format: "esm", minify: true, outfile: join(path, "esbuild.mjs") });

const stats = await promisify(webpack)({
  entry: "./bundled.mjs",
  target: "node",
  mode: "production",
  // It would take longer than all else here.
  optimization: { minimize: false },
  output: { path, filename: "webpack.cjs" },
});
process.stdout.write(
  stats.toString("errors-warnings").replace(/^webpack compiled successfully$/, ""),
);
