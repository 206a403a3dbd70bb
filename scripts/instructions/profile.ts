// Turns a dump of Callgrind into a list of the costliest functions.

interface Range {
  readonly start: number;
  readonly end: number;
  readonly name: string;
}

interface Cost {
  own: number;
  /** What its calls of V8's functions have cost, by their names. That includes any callbacks. */
  readonly calls: Map<string, number>;
}

const rowCount = 150;

/** Returns a table of instructions per call. `addresses` is what V8 writes with `--perf-basic-prof`. */
export function profileOf(dump: string, addresses: string, callCount: number): string {
  const costs = costsOf(dump, rangesOf(addresses));
  const each = (count: number): number => Math.round(count / callCount);
  const rows = [...costs].toSorted(([, a], [, b]) => b.own - a.own).slice(0, rowCount);
  const lines = rows.map(([name, { own, calls }]) => {
    const costliest = [...calls].toSorted(([, a], [, b]) => b - a).slice(0, 4);
    const called = costliest.map(([callee, count]) => `${callee} ${each(count)}`).join(", ");
    return `${`${each(own)}`.padStart(8)}  ${name}${called === "" ? "" : `  [${called}]`}`;
  });
  return lines.join("\n");
}

/** The compiled functions, in the order of their addresses. Later code replaces what lay at its address. */
function rangesOf(addresses: string): Range[] {
  const ranges = new Map<number, Range>();
  for (const [, from = "", length = "", name = ""] of addresses.matchAll(
    /^(\w+) (\w+) JS:(.*)$/gm,
  )) {
    const start = Number.parseInt(from, 16);
    const end = start + Number.parseInt(length, 16);
    ranges.set(start, { start, end, name: name.replace(/ \S*\/[^/:]*(:\d+):\d+$/, "$1") });
  }
  return [...ranges.values()].toSorted((a, b) => a.start - b.start);
}

function nameAt(ranges: readonly Range[], address: number): string | undefined {
  let [low, high] = [0, ranges.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ranges[middle]?.start ?? 0) > address) high = middle;
    else low = middle + 1;
  }
  const range = ranges[low - 1];
  return range !== undefined && address < range.end ? range.name : undefined;
}

function costsOf(dump: string, ranges: readonly Range[]): Map<string, Cost> {
  const names = new Map<string, string>();
  const costs = new Map<string, Cost>();
  const current = { fn: "", cfn: "" };
  let isCall = false;
  for (const line of dump.split("\n")) {
    const [, field, id = "", given] = /^(c?fn)=\((\d+)\)(?: (.*))?/.exec(line) ?? [];
    if (given !== undefined) names.set(id, shortened(given));
    if (field === "fn" || field === "cfn") current[field] = names.get(id) ?? "";
    else if (line.startsWith("calls=")) isCall = true;
    else if (line.startsWith("0x")) {
      const [address = 0, count = 0] = line.split(" ").map(Number);
      const compiled = nameAt(ranges, address);
      const cost = costs.get(compiled ?? current.fn) ?? {
        own: 0,
        calls: new Map<string, number>(),
      };
      costs.set(compiled ?? current.fn, cost);
      if (!isCall) cost.own += count;
      else if (compiled !== undefined && !/^(0x|Call|Construct|Interpreter)/.test(current.cfn)) {
        cost.calls.set(current.cfn, (cost.calls.get(current.cfn) ?? 0) + count);
      }
      isCall = false;
    }
  }
  return costs;
}

function shortened(name: string): string {
  return name.replace(/'\d+$/, "").replaceAll(/^Builtins_|v8::internal::|\(.*|<.*>/g, "");
}
