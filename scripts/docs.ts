import { join, relative } from "node:path";
import { buildSite } from "./site/build.ts";
import { root } from "./tree.ts";

// `npm run docs`: builds the manual and the reference as a site. With `--serve`, serves it until Ctrl-C.
process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  if (args.some((arg) => arg !== "--serve")) {
    console.error("usage: npm run docs [-- --serve]");
    return 1;
  }
  const outDir = join(root, "docs/dist");
  const problems = await buildSite(outDir);
  for (const problem of problems) console.error(problem);
  if (problems.length > 0) return 1;
  if (args.length > 0) await serve(outDir);
  return 0;
}

async function serve(outDir: string): Promise<void> {
  const { preview } = await import("vite");
  const server = await preview({
    root,
    configFile: false,
    appType: "mpa",
    build: { outDir },
    preview: { host: "127.0.0.1", port: 0 },
  });
  console.log(`${relative(root, outDir)} is at ${server.resolvedUrls?.local.join() ?? ""}`);
}
