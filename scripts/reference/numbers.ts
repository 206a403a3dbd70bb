// Reads numbers from the source and from the manual, so that a test can compare them.
import { textOf } from "./page.ts";

const factor = String.raw`(?:\d[\d_]*(?:\.\d+)?(?:e\d+)?|mebi)`;
const product = String.raw`${factor}(?: \* ${factor})*`;

/**
 * The number that the file at `path` gives to `name`: as a constant, a field or a default. `name` may also be
 * any other code that stands before the number. Most limits are private to their module, and loading all
 * those modules would take seconds. Throws unless the file has exactly one such number.
 */
export function numberIn(path: string, name: string): number {
  const before = name.replaceAll(/[^\w ]/g, String.raw`\$&`);
  const pattern = new RegExp(
    String.raw`(?<![\w.])${before}(?:: number)?(?: =| \?\?|:)?\s*(${product})(?=\s*[,;)}])`,
    "g",
  );
  const values = new Set([...textOf(path).matchAll(pattern)].map(([, code = ""]) => valueOf(code)));
  const [value] = values;
  if (value !== undefined && values.size === 1) return value;
  throw new Error(`${path} gives ${values.size} numbers to ${name}`);
}

function valueOf(code: string): number {
  return code
    .split(" * ")
    .map((one) => (one === "mebi" ? 2 ** 20 : Number(one.replaceAll("_", ""))))
    .reduce((total, one) => total * one);
}

const units: Readonly<Record<string, number>> = {
  "": 1,
  bytes: 1,
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
  ms: 1,
  s: 1000,
  min: 60_000,
  h: 3_600_000,
};

/** A quantity of the manual, such as `1,000` or `1.5 MiB`, in bytes or milliseconds. NaN if it is none. */
export function quantityOf(text: string): number {
  const [, digits, unit = ""] = /^([\d,.]+)(?: (\w+))?$/.exec(text) ?? [];
  return Number(digits?.replaceAll(",", "")) * (units[unit] ?? Number.NaN);
}
