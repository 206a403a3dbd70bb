import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ESTree } from "rolldown/utils";
import { runTool } from "../child.ts";
import { root } from "../tree.ts";
import { type Export, exportsIn } from "./releases.ts";
import { type Edit, edited } from "../bundle/edits.ts";
import { childrenOf, idOf, parseDeclarations, referencesIn } from "./syntax.ts";

// A program of a release names types, and gets today's. So each released declaration is compared with
// today's after the published names in it have been led to today's as well. A change then shows once, at the
// declaration that has changed. The compiler checks six things:
// - read: a value of today's type fits where the released type was expected;
// - write: what fitted the released type, an implementation or options, fits today's;
// - use: today's function, class or constant fits where the released one was used;
// - mock: what a released function, or a method of a class, returned fits what it returns today;
// - wrap: a wrapper or a fake that was written for `typeof f` still has that type. A wider parameter breaks
//   that: the wrapper does not expect the new arguments;
// - pass: a function or method that is passed on, as in `list.map(f)`, gives the types that it gave. An added
//   overload breaks that: the compiler then sees only the last signature, without its type parameters.

/** How declarations may differ from those of a release. Names are those in the report of that release. */
export interface Exceptions {
  /** Unions and lists that may gain members. They must keep those that they had. */
  readonly growing: readonly string[];
  /** By version, the types that have gained required members since: a fake of one no longer compiles. */
  readonly grown: Readonly<Record<string, readonly string[]>>;
  /** By version, the functions and classes whose results have become narrower since. */
  readonly narrowed: Readonly<Record<string, readonly string[]>>;
  /** By version, the functions whose parameters have become wider since. */
  readonly widened: Readonly<Record<string, readonly string[]>>;
  /** By version, what does not fit: `Name`, or `Name.member`. */
  readonly breaks: Readonly<Record<string, readonly string[]>>;
  /** By version, the functions that have gained an overload since, and lose types when they are passed on. */
  readonly overloaded: Readonly<Record<string, readonly string[]>>;
  /** The names that have come to mean different things in two entries: `Name in one and other`. */
  readonly ambiguous: readonly string[];
}

const config = {
  compilerOptions: {
    target: "es2023",
    lib: ["es2023"],
    types: ["node"],
    module: "preserve",
    strict: true,
    exactOptionalPropertyTypes: true,
    skipLibCheck: true,
    noEmit: true,
  },
};

/** What in the reports of `releases` does not fit the report `present`. */
export async function breaksOf(
  releases: ReadonlyMap<string, string>,
  present: string,
  exceptions: Exceptions,
): Promise<readonly string[]> {
  const comparisons = [...releases].map(([version, report]) =>
    compare(version, report, present, exceptions),
  );
  const locals = new Set(exportsIn(present).map(({ local }) => local));
  const files = new Map([
    ["tsconfig.json", JSON.stringify(config)],
    ["today.ts", `${comparable(present)}export { ${[...locals].join(", ")} };`],
    ...comparisons.map(({ version, program }) => [`${version}.ts`, program] as const),
  ]);
  const ambiguous = [...releases].flatMap(([version, report]) =>
    newAmbiguities(exportsIn(report), exportsIn(present))
      .filter((each) => !exceptions.ambiguous.includes(each))
      .map((each) => `${version}: ${each} differ, so \`export *\` from both is ambiguous`),
  );
  const breaks = [
    ...comparisons.flatMap(({ missing }) => missing),
    ...ambiguous,
    ...(await compile(files)),
  ];
  if (breaks.length === 0) return [];
  return [...breaks, "Programs of a release would break. See scripts/api/exceptions.ts."];
}

/** The names that have become ambiguous in a module that re-exports two entries of a release. */
function newAmbiguities(released: readonly Export[], today: readonly Export[]): readonly string[] {
  const entries = new Set(released.map(({ specifier }) => specifier));
  const known = ambiguitiesIn(released);
  return ambiguitiesIn(today.filter(({ specifier }) => entries.has(specifier))).filter(
    (each) => !known.includes(each),
  );
}

function ambiguitiesIn(all: readonly Export[]): readonly string[] {
  return all.flatMap(({ name, local, specifier }) =>
    all
      .filter(
        (other) => other.name === name && other.local !== local && specifier < other.specifier,
      )
      .map((other) => `${name} in ${specifier} and ${other.specifier}`),
  );
}

interface Comparison {
  readonly version: string;
  readonly missing: readonly string[];
  /** It compiles if the rest fits. Each check is a line, which ends with a comment that names it. */
  readonly program: string;
}

function compare(
  version: string,
  report: string,
  present: string,
  exceptions: Exceptions,
): Comparison {
  const today = new Map(exportsIn(present).map((each) => [`${each.specifier} ${each.name}`, each]));
  const missing: string[] = [];
  const pairs = new Map<string, Pair>();
  for (const { specifier, name, local, isValue } of exportsIn(report)) {
    const now = today.get(`${specifier} ${name}`);
    if (now === undefined || (isValue && !now.isValue)) {
      missing.push(`${version}: ${specifier} no longer exports ${name}`);
    } else {
      pairs.set(`${local} ${now.local}`, { old: local, now: `today.${now.local}`, isValue });
    }
  }
  const heirs = new Map([...pairs.values()].map(({ old, now }) => [old, now]));
  const text = comparable(report).replaceAll("unique symbol", "symbol");
  const { program } = parseDeclarations(text);
  const edits = referencesIn(program).flatMap(({ name, start, end }) => {
    const heir = heirs.get(name);
    return heir === undefined ? [] : { start, end, text: heir };
  });
  const statements = new Map(program.body.map((each) => [idOf(each)?.name, each]));
  const rules = {
    growing: exceptions.growing,
    grown: exceptions.grown[version] ?? [],
    narrowed: exceptions.narrowed[version] ?? [],
    widened: exceptions.widened[version] ?? [],
    overloaded: exceptions.overloaded[version] ?? [],
    breaks: exceptions.breaks[version] ?? [],
  };
  const checks = [...pairs.values()].flatMap((pair) => {
    const statement = statements.get(pair.old);
    if (statement === undefined || rules.breaks.includes(pair.old)) return [];
    const textOf = (node: ESTree.Node): string => edited(text, node, edits);
    return [
      ...checksOf(pair, statement, rules, textOf),
      ...(rules.overloaded.includes(pair.old)
        ? []
        : passChecksOf(pair, statement, rules.breaks, textOf)),
    ];
  });
  const lines = [
    'import * as today from "./today";',
    "type Members<List> = List extends readonly (infer Member)[] ? Member : List;",
    "type Lost<Old, Now> = Old extends unknown ? [Extract<Now, Old>] extends [never] ? Old : never : never;",
    "type MockedResult<Value> = Value extends (...args: any) => infer Result ? Result : unknown;",
    "type Wrapper<Value> = Value extends (...args: any) => unknown ? Value : unknown;",
    "type MockedResults<Owner> = { [Name in keyof Owner]?: MockedResult<Owner[Name]> };",
    "declare function passedOn<Args extends readonly unknown[], Result>(",
    "  f: (...args: Args) => Result): (...args: Args) => Result;",
    edited(text, { start: 0, end: text.length }, edits),
    ...checks,
  ];
  return { version, missing, program: lines.join("\n") };
}

/** A released declaration, and how the comparison writes today's. */
interface Pair {
  readonly old: string;
  readonly now: string;
  readonly isValue: boolean;
}

function checksOf(
  { old, now, isValue }: Pair,
  statement: ESTree.Node,
  rules: Readonly<Record<Exclude<keyof Exceptions, "ambiguous">, readonly string[]>>,
  textOf: (node: ESTree.Node) => string,
): readonly string[] {
  const broken = rules.breaks.filter((each) => each.startsWith(`${old}.`));
  const omitted = broken.map((each) => `"${each.slice(old.length + 1)}"`).join(" | ");
  const part = (type: string): string => (omitted === "" ? type : `Omit<${type}, ${omitted}>`);
  const fits = (what: string, from: string, to: string, generic = ""): string =>
    `void (${generic}(from: ${from}): ${to} => from); // ${what} ${old}`;
  const read = (what: string, then: string, today: string, generic = ""): string =>
    rules.growing.includes(old)
      ? fits(what, `Lost<Members<${then}>, Members<${today}>>`, "never", generic)
      : fits(what, part(today), part(then), generic);
  const mock = (results: string, then: string, today: string, generic = ""): readonly string[] =>
    rules.narrowed.includes(old)
      ? []
      : [fits("mock", `${results}<${part(then)}>`, `${results}<${part(today)}>`, generic)];

  if (statement.type === "VariableDeclaration" || statement.type === "TSDeclareFunction") {
    const types = [`typeof ${old}`, `typeof ${now}`] as const;
    const wrap = fits("wrap", `Wrapper<${types[0]}>`, `Wrapper<${types[1]}>`);
    const isExcused = [rules.widened, rules.narrowed].some((names) => names.includes(old));
    return [read("use", ...types), ...mock("MockedResult", ...types), ...(isExcused ? [] : [wrap])];
  }
  const isClass = statement.type === "ClassDeclaration";
  const all = ("typeParameters" in statement && statement.typeParameters?.params) || [];
  const required = all.filter((parameter) => parameter.default === null);
  const uses = required.length === all.length ? [all] : [all, required];
  const checks = uses.flatMap((parameters) => {
    const generic = angled(parameters.map(textOf));
    const given = angled(parameters.map(({ name }) => name.name));
    const reading = read("read", old + given, now + given, generic);
    // A value without an optional field fits a type that has it, so the keys are compared too.
    const keys = fits("read", `keyof ${part(old + given)}`, `keyof ${now + given}`, generic);
    const writing = fits("write", part(old + given), part(now + given), generic);
    const mocking = mock("MockedResults", old + given, now + given, generic);
    if (isClass) return [reading, keys, ...mocking];
    return rules.grown.includes(old) ? [reading, keys] : [reading, keys, writing];
  });
  if (!isClass || !isValue) return checks;
  const maker = `new (...args: ConstructorParameters<typeof ${old}>) => unknown`;
  return [
    ...checks,
    fits("use", `typeof ${now}`, `Omit<typeof ${old}, "prototype">`),
    ...(broken.includes(`${old}.constructor`) ? [] : [fits("use", `typeof ${now}`, maker)]),
  ];
}

/** The checks `pass` of a function, or of the methods of a class or an interface. */
function passChecksOf(
  { old, now }: Pair,
  statement: ESTree.Node,
  breaks: readonly string[],
  textOf: (node: ESTree.Node) => string,
): readonly string[] {
  const check = (head: string, then: string, today: string, name: string): string =>
    `void (${head} => { let a = passedOn(${then}); const b = passedOn(${today}); a = b; }); // pass ${name}`;
  if (statement.type === "TSDeclareFunction") return [check("()", old, now, old)];
  if (statement.type !== "ClassDeclaration" && statement.type !== "TSInterfaceDeclaration") {
    return [];
  }
  const parameters = statement.typeParameters?.params ?? [];
  const given = angled(parameters.map(({ name }) => name.name));
  const head = `${angled(parameters.map(textOf))}(then: ${old}${given}, now: ${now}${given})`;
  return statement.body.body.flatMap((member) => {
    // `comparable` has turned each method into a property with call signatures.
    const [, isStatic, name] =
      /^(static )?(?:override |readonly )?(\w+)\??: \{?(?:<|\((?:\)|\.{3}|\{|\w+\??:))/.exec(
        textOf(member),
      ) ?? [];
    if (name === undefined || breaks.includes(`${old}.${name}`)) return [];
    const [then, today] = isStatic === undefined ? ["then", "now"] : [old, now];
    return check(head, `${then}.${name}!`, `${today}.${name}!`, `${old}.${name}`);
  });
}

function angled(items: readonly string[]): string {
  return items.length === 0 ? "" : `<${items.join(", ")}>`;
}

/**
 * A report in which classes are compared by their shapes, and methods as strictly as functions. Otherwise
 * the compiler would let the parameter of a method become wider or narrower.
 */
function comparable(report: string): string {
  const text = report.replaceAll("  #private;\n", "");
  const edits = methodEdits(text, parseDeclarations(text).program);
  return edited(text, { start: 0, end: text.length }, edits);
}

/** Turns `get(a): A; get(b): B;` into `get: { (a): A; (b): B; };`. */
function methodEdits(text: string, node: ESTree.Node): readonly Edit[] {
  const children = childrenOf(node).map(([, child]) => child);
  const heads = children.map((child) => {
    if (child.type !== "TSMethodSignature" && child.type !== "MethodDefinition") return undefined;
    if (child.kind !== "method") return undefined;
    const end = child.key.end + (child.computed ? 1 : 0) + (child.optional === true ? 1 : 0);
    return text.slice(child.start, end);
  });
  return children.flatMap((child, at) => {
    const head = heads[at];
    const below = methodEdits(text, child);
    if (head === undefined) return below;
    const { start, end } = child;
    return [
      { start, end: start + head.length, text: heads[at - 1] === head ? "" : `${head}: {` },
      ...below,
      { start: end, end, text: heads[at + 1] === head ? "" : "};" },
    ];
  });
}

/** The complaints of the compiler, each with the name of the check that it is about. */
async function compile(files: ReadonlyMap<string, string>): Promise<readonly string[]> {
  // Inside the repository, so that the types of Node.js are found, and where git ignores it.
  const builds = join(root, "scripts/dist");
  mkdirSync(builds, { recursive: true });
  const folder = mkdtempSync(join(builds, "api-"));
  try {
    for (const [name, text] of files) writeFileSync(join(folder, name), text);
    const args = ["--project", ".", "--pretty", "false", "--singleThreaded"];
    const { ok, how, output } = await runTool("tsc", args, { folder });
    if (ok) return [];
    const named = output
      .replace(/import\("[^"]*"\)/g, "today")
      .replace(/^(.+)\.ts\((\d+),\d+\): error TS\d+:/gm, (_, version: string, line: string) => {
        const text = files.get(`${version}.ts`)?.split("\n")[Number(line) - 1] ?? "";
        return `${version}: ${text.replace(/.*\/\/ /, "")}:`;
      });
    return (named.trim() || `tsc ${how}`).split("\n");
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
