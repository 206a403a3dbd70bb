import { describe, expect, test } from "vitest";
import { longTest } from "../suite/effort.ts";
import { changesBetween } from "./check.ts";
import { breaksOf } from "./compatibility.ts";
import { wronglyDeprecated } from "./deprecated.ts";
import { exceptions } from "./exceptions.ts";
import { exportsIn } from "./releases.ts";
import { reportOf } from "./report.ts";

describe("reportOf", () => {
  const files: Record<string, string> = {
    "shared.d.cts": `
import { Server } from "node:net";
/** A comment. */
interface Peer {
  /** Another. */
  readonly server: Server;
}
interface Unreached {}
declare class Log<Peer> {
  first: Peer;
}
export { Peer, Unreached, Log };`,
    "index.d.cts": `
import { Log, Peer as Peer$1 } from "./shared.cjs";
type Peer = string;
declare function open(peer: Peer$1): Peer;
export { Log, Peer, /** @deprecated Gone. */ open };`,
    "index.js": "export function open() {}",
  };
  const report = reportOf(new Map([["quorate", "index"]]), (name) => files[name] ?? "");

  test("has each declaration that an entry reaches once, by name and without comments", () => {
    expect(report.split("\n\n").slice(1)).toEqual([
      'import { Server } from "node:net";',
      "// quorate (type)\ndeclare class Log<Peer> {\n  first: Peer;\n}",
      "// quorate (deprecated)\ndeclare function open(peer: Peer_2): Peer;",
      "// quorate\ntype Peer = string;",
      "interface Peer_2 {\n  readonly server: Server;\n}\n",
    ]);
  });

  test("says which names exist when the program runs, and which are deprecated", () => {
    expect(exportsIn(report)).toMatchObject([
      { specifier: "quorate", name: "Log", isValue: false, isDeprecated: false },
      { name: "open", isValue: true, isDeprecated: true },
      { name: "Peer", isValue: false },
    ]);
  });

  test("changes only with a word on what has changed, and on how to accept it", () => {
    expect(changesBetween(report, report)).toEqual([]);
    expect(changesBetween(report, report.replace("first:", "last:")).join("\n")).toMatch(
      /^Log:\n- {3}first: Peer;\n\+ {3}last: Peer;\n.*npm run api/,
    );
  });
});

// A declaration as it was, as it is, and the complaints.
const cases = [
  ["type Gone = 1;", "type Other = 1;", "quorate no longer exports Gone"],
  ["declare class Made {}", "interface Made {}", "quorate no longer exports Made"],
  ["declare function f(): 1;", "declare function f(): 1 | 2;", "use f", "pass f"],
  [
    "declare function open(): Promise<{ a: 1 }>;",
    "declare function open(): Promise<{ a: 1; b: 1 }>;",
    "mock open",
    "wrap open",
  ],
  ["declare class Pool { get(): 1 | 2; }", "declare class Pool { get(): 1; }", "mock Pool"],
  ["declare function known(): 1 | 2;", "declare function known(): 1;"],
  ["declare function more(): { a: 1 };", "declare function more(): { a: 1; b?: 1 };"],
  ["declare function g(a: 1 | 2): void;", "declare function g(a: 1): void;", "use g", "pass g"],
  ["declare function h(a: 1): Port;", "declare function h(a: 1, b?: 1): Port;"],
  ["declare function start(a: 1): 1;", "declare function start(a: 1 | 2): 1;", "wrap start"],
  [
    "declare class New { constructor(a: 1 | 2) }",
    "declare class New { constructor(a: 1) }",
    "use New",
  ],
  ["declare class Own {\n  #private;\n}", "declare class Own {\n  #private;\n  more(): void;\n}"],
  ["interface Port { put(a: 1): void; }", "interface Port { put(a: 1 | 2): void; }", "write Port"],
  [
    "interface Call { get(a: 1 | 2): void; }",
    "interface Call { get(a: 1): void; }",
    "read Call",
    "pass Call.get",
  ],
  ["interface Options { a?: 1 }", "interface Options { a?: 1; b: 1 }", "write Options"],
  ["interface Open { a?: 1 }", "interface Open { a?: 1; b?: 1 }"],
  ["interface Less { a?: 1; b?: 1 }", "interface Less { a?: 1 }", "read Less"],
  ["interface Box<A = 1> { a: A }", "interface Box<A = 1 | 2> { a: A }", "read Box"],
  ["interface Result { a: 1 }", "interface Result { a: 1; b: 1 }"],
  ["interface Fake { a(): 1 }", "interface Fake { a(): 1; b(): 1 }", "write Fake"],
  ["type Code = 1 | 2;", "type Code = 1 | 2 | 3;"],
  ["declare const list: readonly [1, 2];", "declare const list: readonly [1, 3];", "use list"],
  ["interface Known { a: 1; b: 1 }", "interface Known { a: 2; b: 1 }"],
  [
    "declare function wrap<T>(a: T[]): T;",
    "declare function wrap<T>(a: Set<T>): T;\ndeclare function wrap<T>(a: T[]): T;",
    "wrap wrap",
    "pass wrap",
  ],
  [
    "declare function late(): 1;",
    "declare function late(): 1;\ndeclare function late(a: 1): 1;",
    "pass late",
  ],
  [
    "declare function early(): 1;",
    "declare function early(a: 1): 1;\ndeclare function early(): 1;",
  ],
  [
    "declare function excused(): 1;",
    "declare function excused(): 1;\ndeclare function excused(a: 1): 1;",
  ],
  ["declare function wide<T>(a: T[]): T;", "declare function wide<T>(a: T[] | Set<T>): T;"],
  [
    "interface View<V> { as?<T>(a: T): [T, V]; }",
    "interface View<V> { as?<T>(a: T, b: 1): [T, V]; as?<T>(a: T): [T, V]; }",
    "pass View.as",
  ],
  [
    "declare class List { static of<T>(a: T): T; }",
    "declare class List { static of(): 1; static of<T>(a: T): T; }",
    "pass List.of",
  ],
];

longTest("breaksOf names each declaration that no longer fits, and no other", async () => {
  const report = (side: number): string =>
    cases.map((each) => `// quorate\n${each[side]}\n`).join("\n");
  const found = await breaksOf(new Map([["1.0.0", report(0)]]), report(1), {
    growing: ["Code", "list"],
    grown: { "0.9.0": ["Fake"], "1.0.0": ["Result"] },
    narrowed: { "1.0.0": ["known"] },
    breaks: { "1.0.0": ["Known.a"] },
    widened: { "1.0.0": ["wide"] },
    overloaded: { "1.0.0": ["excused"] },
    ambiguous: [],
  });
  const named = found.flatMap((line) => /^1\.0\.0: ([^:]+)/.exec(line)?.[1] ?? []);
  expect([...new Set(named)]).toEqual(cases.flatMap(([, , ...complaints]) => complaints));
});

longTest("breaksOf names what has become ambiguous between two entries of a release", async () => {
  const block = (places: string, name: string): string => `// ${places}\ntype ${name} = 1;\n\n`;
  const twice = (name: string, other = "quorate/core"): string =>
    block("quorate", name) + block(`${other} as ${name}`, `${name}_2`);
  const released = [
    twice("Old"),
    ...["Added", "Shared", "Excused"].map((name) => block("quorate/core", name)),
    block("quorate, quorate/core", "Split"),
  ];
  const present = [
    ...["Old", "Added", "Excused", "Split", "New"].map((name) => twice(name)),
    block("quorate, quorate/core", "Shared"),
    twice("Elsewhere", "quorate/later"),
  ];
  const found = await breaksOf(new Map([["1.0.0", released.join("")]]), present.join(""), {
    ...exceptions,
    ambiguous: ["Excused in quorate and quorate/core"],
  });
  const names = found.slice(0, -1).map((line) => /(\w+) in .* is ambiguous$/.exec(line)?.[1]);
  expect(names).toEqual(["Added", "Split", "New"]);
});

test("no overload is excused for the programs of 0.5.0 or later, and no further ambiguity", () => {
  expect(Object.keys(exceptions.overloaded).toSorted().at(-1)).toBe("0.4.0");
  expect(exceptions.ambiguous).toHaveLength(3);
});

test("no wider parameter is excused for the programs of 0.8.0, or of any later release", () => {
  expect(Object.keys(exceptions.widened).toSorted().at(-1)).toBe("0.7.0");
});

test("no break is excused for the programs of 0.3.0, or of any later release", () => {
  const versions = new Set([exceptions.grown, exceptions.breaks].flatMap((of) => Object.keys(of)));
  expect([...versions]).toEqual(["0.1.0", "0.2.0"]);
});

test("no narrower result is excused for the programs of 0.5.0, or of any later release", () => {
  expect(Object.keys(exceptions.narrowed).toSorted().at(-1)).toBe("0.4.0");
});

test("wronglyDeprecated names what is new, and what a current declaration needs", () => {
  const released = `// quorate
declare function open(options: Hidden): Moved;

type Hidden = Needed;

// quorate (deprecated)
type Needed = 1;

// quorate (deprecated), quorate/core
type Moved = 1;

// quorate (deprecated)
type Unused = 1;
`;
  const present = `${released}\n// quorate (deprecated)\ntype New = 1;\n`;
  expect(wronglyDeprecated(present, [released])).toEqual([
    "Needed of quorate is deprecated, but open needs it",
    expect.stringContaining("New of quorate was never released"),
  ]);
});
