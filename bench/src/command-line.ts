import { parseArgs } from "node:util";
import { steps } from "./page/steps.ts";
import { type Mode, parts, type Settings, usualParts } from "./parts.ts";
import { buildIn } from "./redis/systems.ts";

const modes: Readonly<Record<string, Mode>> = {
  ...parts,
  page: {
    about: "measures all that docs/performance.md and the READMEs show, into DIR/page",
    takes: ["only"],
    words: Object.keys(steps),
  },
  write: { about: "writes the tables and charts of those pages from DIR/page" },
  help: { about: "prints this text" },
};

/** An option that some mode `takes` applies only to such modes. */
const options: Readonly<Record<string, readonly [value: string, about: string]>> = {
  quick: ["", "makes fewer and shorter rounds, which give a look and no figures"],
  dir: ["DIR", "chooses the disk to measure on (bench/results)"],
  json: ["FILE", "is where the report of the parts goes (bench/results/latest.json)"],
  only: ["WORD,...", "measures only the rows or steps with these words"],
  against: ["CHECKOUT", "compares with another built checkout of Quorate"],
  "round-trip": ["MS", "uses emulated links with this round trip instead of loopback"],
  alone: ["", "leaves Redis out"],
  adaptive: ["", "lowers the loads of HTTP servers to what the machine carries"],
  seconds: ["N", "is the length of a turn (1.5)"],
  keys: ["N", "is the number of keys that expire together (1000000)"],
  minutes: ["N", 'is how long the rows of "fault" and "even" are watched (1)'],
};

/** What the command line asks for. */
export interface Choice extends Settings {
  /** Some of the parts, or one other mode. */
  readonly names: readonly string[];
  readonly dir: string;
  readonly json: string;
}

/** What `--help` prints. */
export function usage(): string {
  const line = (left: string, right: string): string => `  ${left.padEnd(20)}${right}`;
  return [
    `Usage: npm run bench -- [PART]... [OPTION]...\nThe default is ${flagsOf(usualParts)}.\n`,
    ...Object.entries(modes).flatMap(([name, { about, takes, words = [] }]) => [
      line(`--${name}`, about),
      ...(takes ? [line("", `takes ${flagsOf(takes)} ${words.join(",")}`)] : []),
    ]),
    "",
    ...Object.entries(options).map(([name, [value, about]]) => line(`--${name} ${value}`, about)),
  ].join("\n");
}

/** Parses `args`. Throws if an option is unknown or wrong, or if a chosen mode would ignore it. */
export function choiceOf(args: string[]): Choice {
  const types = Object.keys({ ...modes, ...options }).map(
    (name) => [name, { type: (options[name]?.[0] ?? "") === "" ? "boolean" : "string" }] as const,
  );
  const { values } = parseArgs({ args, options: Object.fromEntries(types) });
  const text = (name: string): string | undefined => values[name]?.toString();
  const named = Object.keys(modes).filter((name) => name in values);
  const names = named.length > 0 ? named : usualParts;
  const [only, checkout] = [text("only")?.split(","), text("against")];
  for (const name of names) {
    if (!(name in parts) && names.length > 1) throw new Error(`--${name} goes with no other part`);
    checkOptions(name, Object.keys(values), only ?? []);
  }
  const keyCount = positive("keys", text("keys"));
  if (keyCount !== undefined && !Number.isInteger(keyCount)) {
    throw new Error(`--keys takes a whole number, not ${keyCount}`);
  }
  return {
    names,
    only,
    checkout,
    keyCount,
    against: checkout === undefined ? undefined : buildIn(checkout),
    roundTripMs: positive("round-trip", text("round-trip")),
    seconds: positive("seconds", text("seconds")),
    minutes: positive("minutes", text("minutes")),
    dir: text("dir") ?? "bench/results",
    json: text("json") ?? "bench/results/latest.json",
    isQuick: "quick" in values,
    isAlone: "alone" in values,
    isAdaptive: "adaptive" in values,
  };
}

function checkOptions(name: string, given: readonly string[], only: readonly string[]): void {
  for (const option of given) {
    const takers = Object.keys(modes).filter(
      (each) => modes[each]?.takes?.includes(option) === true,
    );
    if (takers.length > 0 && !takers.includes(name)) {
      throw new Error(`--${option} does not go with --${name}, but only with ${flagsOf(takers)}`);
    }
  }
  const words = modes[name]?.words ?? [];
  const unknown = only.find((word) => !words.includes(word));
  if (unknown !== undefined) {
    throw new Error(`--only takes some of ${words.join(",")}, not "${unknown}"`);
  }
}

function positive(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const number = Number(text);
  if (number > 0 && Number.isFinite(number)) return number;
  throw new Error(`--${option} takes a number above 0, not ${text}`);
}

function flagsOf(names: readonly string[]): string {
  return names.map((name) => `--${name}`).join(" ");
}
