/**
 * How tests run. `pure` ones compute: they touch no sockets, and no real clock decides about them. `real`
 * ones use real files, sockets and processes, and often wait for them.
 */
export type Project = "pure" | "real";

/** In the order in which they run. Short tests come last, so that all workers end at about the same time. */
const places: readonly (readonly [folder: string, project: Project])[] = [
  ["packages/sim", "pure"],
  ["packages/dashboard/src", "pure"],
  ["packages/runtime", "pure"],
  ["packages/forming", "pure"],
  ["packages/wal", "pure"],
  ["packages/wire", "pure"],
  ["packages/typed", "pure"],
  ["packages/host", "pure"],
  ["packages/store", "pure"],
  ["packages/coordinate", "pure"],
  ["packages/core", "pure"],
  ["scripts", "real"],
  ["packages/node", "real"],
  ["packages/etcd", "real"],
  ["packages/cli", "real"],
  ["packages/server", "real"],
  ["packages/client", "real"],
  ["packages/app", "real"],
  ["packages/dashboard/test", "real"],
  ["fuzz", "real"],
  ["conformance", "real"],
  ["bench", "real"],
];

/** The packages and other folders that have tests. */
export const testFolders: readonly string[] = [
  ...new Set(places.map(([folder]) => folder.replace(/\/(src|test)$/, ""))),
].toSorted();

/** The folders whose tests belong to `project`. */
export function foldersOf(project: Project): readonly string[] {
  return places.flatMap(([folder, its]) => (its === project ? [folder] : []));
}

/** These wait for a minute or more, and so begin first, while there are others to run beside them. */
const waiting: readonly string[] = [
  "packages/app/test/service.long.test.ts",
  "fuzz/test/live.long.test.ts",
];

/** When the test file at `path` has its turn in its project: lower numbers come first. */
export function turnOf(path: string): number {
  if (waiting.includes(path)) return 0;
  return places.findIndex(([folder]) => isWithin(path, folder));
}

const processWide = /\bvi\.(mock|doMock)\(|\buseCrc32c\(|\bprocess\.(emit\(|kill\(process\.pid,)/;
const measuring = /\bnew \w+Meter\(|\bcoreAllocations\(|\bvi\.getTimerCount\(|"node:inspector/;

/**
 * Whether the test file with this text must not share a process with others: it replaces a module, registers
 * something for the whole process, signals it, or measures it. Counting fake timers measures the process too,
 * since a timer that an earlier file has left behind may fire and set another.
 */
export function needsOwnProcess(text: string): boolean {
  return processWide.test(text) || measuring.test(text);
}

/** Whether `path` is `folder`, or below it. */
export function isWithin(path: string, folder: string): boolean {
  return `${path}/`.startsWith(`${folder}/`);
}
