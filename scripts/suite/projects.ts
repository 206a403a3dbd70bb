import { basename } from "node:path";

/** The folders whose tests compute: they touch no sockets, and no real clock decides about them. */
export const pureFolders: readonly string[] = [
  "packages/core",
  "packages/wire",
  "packages/wal",
  "packages/runtime",
  "packages/store",
  "packages/sim",
  "scripts",
];

/** The folders whose tests use real files, sockets and processes, and often wait for them. */
export const realFolders: readonly string[] = [
  "packages/node",
  "packages/etcd",
  "packages/server",
  "packages/dashboard",
  "bench",
  "fuzz",
];

/**
 * The path from the root that a word of the command line stands for: `wal` → `packages/wal`, and
 * `server/src` → `packages/server/src`. Undefined if it is in no folder with tests.
 */
export function pathNamed(word: string): string | undefined {
  const [name, ...below] = word.replace(/^(\.\/)?(packages\/)?/, "").split("/");
  const folder = [...pureFolders, ...realFolders].find((each) => basename(each) === name);
  if (folder === undefined || below.includes("..")) return undefined;
  return [folder, ...below.filter((part) => part !== "")].join("/");
}

const processWide =
  /\bvi\.(mock|doMock)\(|\.setGlobal\w+\(|\buseCrc32c\(|\bprocess\.(emit\(|kill\(process\.pid,)/;

/**
 * Whether the test file with this text must not share a process with others: it replaces a module, registers
 * something for the whole process, or signals it.
 */
export function needsOwnProcess(text: string): boolean {
  return processWide.test(text);
}

/** Whether `path` is `folder`, or below it. */
export function isWithin(path: string, folder: string): boolean {
  return `${path}/`.startsWith(`${folder}/`);
}
