/** How large a minified bundle may be whose program uses one name of an entry. */
export interface SizeLimit {
  readonly specifier: string;
  readonly name: string;
  readonly bytesMax: number;
}

/** For a name that needs next to nothing else: its bundle shows that the rest of the entry is dropped. */
const aloneBytesMax = 500;

/**
 * A small function of each entry that has one, and otherwise its smallest export. The limits only catch accidents,
 * such as an import that brings a whole library. If ordinary growth reaches one, set it to 1.5 times the size.
 */
export const sizeLimits: readonly SizeLimit[] = [
  { specifier: "quorate", name: "findingKey", bytesMax: aloneBytesMax },
  { specifier: "quorate", name: "connectStore", bytesMax: 460_000 },
  { specifier: "quorate", name: "nestLimitStore", bytesMax: 37_000 },
  { specifier: "quorate/core", name: "isMember", bytesMax: aloneBytesMax },
  { specifier: "quorate/core", name: "RaftNode", bytesMax: 123_000 },
  { specifier: "quorate/client", name: "ApiError", bytesMax: 6000 },
  { specifier: "quorate/client", name: "connectStore", bytesMax: 460_000 },
  { specifier: "quorate/server", name: "NodeMetrics", bytesMax: 300_000 },
  { specifier: "quorate/etcd", name: "importEtcd", bytesMax: 280_000 },
  { specifier: "quorate/sim", name: "illegal", bytesMax: aloneBytesMax },
  { specifier: "quorate/testing", name: "SeededRandom", bytesMax: aloneBytesMax },
  { specifier: "quorate/wire", name: "protocolVersion", bytesMax: aloneBytesMax },
  { specifier: "quorate/wal", name: "inspectLog", bytesMax: 64_000 },
  { specifier: "quorate/runtime", name: "findingKey", bytesMax: aloneBytesMax },
  { specifier: "quorate/wal/testing", name: "MemoryDisk", bytesMax: 12_000 },
  { specifier: "quorate/runtime/testing", name: "SeededRandom", bytesMax: aloneBytesMax },
];

/** The program whose bundle `limit` is about. It prints the type of the name. */
export function programOf({ specifier, name }: SizeLimit): string {
  return `import { ${name} } from "${specifier}";\nconsole.log(typeof (globalThis.kept = ${name}));\n`;
}
