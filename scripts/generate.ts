// Makes packages/etcd/src/proto anew from the .proto files. The tools are large and rarely needed, so npx
// fetches them, and `npm ci` does not.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { root } from "./tree.ts";

const tools = ["@bufbuild/buf@1.76.0", "@bufbuild/protoc-gen-es@2.17.0"];
const timeoutMs = 300_000;

function buf(...args: readonly string[]): void {
  execFileSync("npx", ["--yes", ...tools.map((tool) => `--package=${tool}`), "buf", ...args], {
    cwd: join(root, "packages/etcd"),
    stdio: "inherit",
    timeout: timeoutMs,
  });
}

buf("format", "--write", "proto");
buf("generate", "--template", "proto/buf.gen.yaml", "proto");
