import type { CodeSplittingOptions } from "rolldown";

// Left alone, the bundler makes a file for each set of importers, and each file takes a block of a disk.

/** Code that is mostly loaded together. */
export const codeChunks: CodeSplittingOptions = chunksOf({
  core: /packages\/core\/src\//,
  // All that the dashboard's worker needs to start.
  "sim-stage": /packages\/sim\/src\/(engine|jury|judges|conduct|plan|stage|world|scenarios)\//,
  wire: /packages\/wire\/src\//,
  wal: /packages\/wal\/src\/(index|testing\/memory-disk)\./,
  "runtime-clients": /packages\/runtime\/src\/clients\./,
  runtime: /packages\/runtime\/src\/index\./,
  // Apart from all that needs Node.js, since the simulator runs the store in browsers too.
  "store-front": /packages\/store\/src\/(model|front|locks|jobs|facade)\//,
  store: /packages\/store\/src\//,
  "node-clients": /packages\/node\/src\/clients\./,
  node: /packages\/node\/src\/(?!testing|addresses\/free-ports|logins\/password-worker)/,
  // The main entry point needs these, and must not load HTTP for them.
  "api-words": /packages\/server\/src\/api\/(loopback|user)\./,
  client: /packages\/server\/src\/((client|api)\/(?!store)|version|http\/door\/tokens)/,
  "store-client": /packages\/server\/src\/(client|api)\/store\/(?!connect)/,
  http: /packages\/server\/src\/http\//,
  shell:
    /node_modules\/(commander|picocolors)\/|src\/sim\/settings|src\/cli\/shell\/(help|hangup|exit-status)\./,
  "group-commands": /src\/cli\/(group\/|shell\/)/,
});

/** Declarations. Those that need the types of Node.js stay apart from those that do not. */
export const typeChunks: CodeSplittingOptions = chunksOf({
  "core.d": /packages\/core\/src\//,
  "runtime.d": /packages\/(wire|wal|runtime)\/src\//,
  "client.d": /packages\/server\/src\/client\/client\./,
  "node.d": /packages\/(store|node)\/src\//,
});

/** Each chunk gets the modules whose paths match, and all that they import, unless one above has them. */
function chunksOf(patterns: Readonly<Record<string, RegExp>>): CodeSplittingOptions {
  const groups = Object.entries(patterns).map(([name, pattern]) => ({
    name,
    test: (id: string) => pattern.test(id.replaceAll("\\", "/")),
  }));
  return { groups };
}
