import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";

/** Hooks with the names of Yarn's, and a client that only they find. Its error says how far it has come. */
const files = {
  ".pnp.cjs": `
    const Module = require("node:module");
    const resolve = Module._resolveFilename;
    Module._resolveFilename = (name, ...rest) =>
      name === "@aws-sdk/client-s3" ? __dirname + "/client.cjs" : resolve(name, ...rest);`,
  ".pnp.loader.mjs": `
    export const resolve = (name, context, next) => next(name === "late" ? "node:os" : name, context);`,
  "client.cjs": `
    const { isMainThread } = require("node:worker_threads");
    const fail = () => import("late").then(() => Promise.reject(new Error("on main: " + isMainThread)));
    exports.S3 = class { listObjectsV2 = fail; putObject = fail; };`,
  "app.cjs": `
    require(process.argv[2]).openStore({ discover: "local", dataDir: "data", backup: "s3://bucket" });`,
};

test("the thread finds the client for S3, and what that imports, through Plug'n'Play", async () => {
  const processes = testProcesses();
  const cwd = processes.directory();
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const loader = pathToFileURL(join(cwd, ".pnp.loader.mjs")).href;
  const NODE_OPTIONS = `--require ${JSON.stringify(join(cwd, ".pnp.cjs"))} --experimental-loader ${loader}`;
  const library = createRequire(import.meta.url).resolve("quorate");
  const app = processes.node(["app.cjs", library], { cwd, env: { NODE_OPTIONS } });
  expect(await app.printed(/on main: (\w+)/, 120_000)).toBe("false");
});
