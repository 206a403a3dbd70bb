import { brotliCompressSync } from "node:zlib";

/** A module of the bundle. */
export interface Chunk {
  readonly fileName: string;
  readonly code: string;
  readonly isEntry: boolean;
  readonly imports: readonly string[];
  readonly dynamicImports: readonly string[];
}

/** All that only browsers load, as one file of the package. */
export interface PackedDashboard {
  /** What packages/server/src/http/page-files.ts unpacks. */
  readonly bytes: Uint8Array;
  /** The chunks that are in it, and need no files of their own. */
  readonly packed: readonly string[];
}

const worker = "dashboard-worker.js";

/**
 * Packs the files of the page, the chunks that only its worker loads, and the names of those that the worker
 * shares with the rest of the bundle. Throws if the worker would load something that browsers do not have.
 */
export function packDashboard(
  page: Readonly<Record<string, string>>,
  chunks: readonly Chunk[],
): PackedDashboard {
  const byName = new Map(chunks.map((chunk) => [chunk.fileName, chunk]));
  const entries = chunks.filter(({ isEntry }) => isEntry).map(({ fileName }) => fileName);
  const ofOthers = reach(
    entries.filter((name) => name !== worker),
    byName,
  );
  const texts = { ...page };
  const shared: string[] = [];
  const packed: string[] = [];
  for (const name of reach([worker], byName)) {
    const chunk = byName.get(name);
    if (chunk === undefined) throw new Error(`the dashboard's worker cannot load ${name}`);
    if (ofOthers.has(name)) {
      shared.push(name);
    } else {
      packed.push(name);
      texts[`assets/${name}`] = chunk.code;
    }
  }
  return { bytes: brotliCompressSync(JSON.stringify({ texts, shared })), packed };
}

/** `names`, and all that they import, at once or later. */
function reach(names: readonly string[], chunks: ReadonlyMap<string, Chunk>): ReadonlySet<string> {
  const reached = new Set(names);
  for (const name of reached) {
    const { imports = [], dynamicImports = [] } = chunks.get(name) ?? {};
    for (const other of [...imports, ...dynamicImports]) reached.add(other);
  }
  return reached;
}
