// Node.js gets CommonJS, although it can `require` an ES module. Jest cannot do that by default, mocks cannot
// replace what such a module exports, and the call fails while an `import()` of the module is under way. Only
// CommonJS can also load code at the first synchronous call. The price is that a bundler for Node.js that does
// not know the condition `module` leaves out little.
import { isBuiltin } from "node:module";
import { compileFunction } from "node:vm";
import { type ESTree, parseSync, Visitor } from "rolldown/utils";
import { type Edit, edited } from "./edits.ts";

// The bundler can write CommonJS too, but then each use of another chunk's name goes through a getter, also
// on hot paths, and the package takes twice as long to load. Here such a name is a constant.
// That is the same program as long as no chunk changes a name that it exports, and no two import each other.

/**
 * A chunk of the bundle as CommonJS, with the same lines. Throws if it has what CommonJS cannot say, or
 * changes what it exports. `onCall` has the chunks that it loads only when it calls them, with their functions.
 */
export function asCommonJs(
  code: string,
  onCall: ReadonlyMap<string, ReadonlySet<string>> = new Map(),
): string {
  const edits: Edit[] = [];
  const replace = ({ start, end }: ESTree.Span, text: string): void => {
    edits.push({ start, end, text });
  };
  const { program } = parseSync("chunk.mjs", code);
  new Visitor({
    ImportDeclaration: (node) => replace(node, importOf(node, onCall.get(node.source.value))),
    ExportNamedDeclaration: (node) => replace(node, importOfExport(node)),
    ImportExpression(node) {
      const path = node.source.type === "Literal" ? String(node.source.value) : "";
      if (path.startsWith("./")) replace(node, `Promise.resolve().then(()=>${required(path)})`);
    },
    VariableDeclaration(node) {
      // The bundler declares this for libraries that use it, but CommonJS has it already.
      const isDirname = code.startsWith("var __dirname = import.meta.dirname;", node.start);
      if (isDirname) replace(node, "");
    },
    MemberExpression(node) {
      if (code.slice(node.start, node.end) !== "import.meta.url") return;
      replace(node, `(${required("node:url")}).pathToFileURL(__filename).href`);
    },
  }).visit(program);
  const result = `"use strict";${edited(code, { start: 0, end: code.length }, edits)}${exportsOf(program)}`;
  compileFunction(result, ["exports", "require", "module", "__filename", "__dirname"]);
  return result;
}

/** Throws if one of the chunks, which are given with what they import at once, comes to import itself. */
export function refuseCycles(imports: ReadonlyMap<string, readonly string[]>): void {
  for (const [name, first] of imports) {
    const reached = new Set(first);
    for (const each of reached) for (const other of imports.get(each) ?? []) reached.add(other);
    if (reached.has(name)) throw new Error(`${name} imports itself: change chunks.ts`);
  }
}

/** In an application that esbuild has made into an ES module, `require` fails for the modules of Node.js. */
function required(specifier: string): string {
  const text = JSON.stringify(specifier);
  return `${isBuiltin(specifier) ? `globalThis.process.getBuiltinModule?.(${text})??` : ""}require(${text})`;
}

function importOf(node: ESTree.ImportDeclaration, onCall: ReadonlySet<string> | undefined): string {
  if (onCall !== undefined) return importOnCall(node, onCall);
  const { source, specifiers } = node;
  const module = required(source.value);
  if (specifiers.length === 0) return `${module};`;
  const wholes = specifiers.filter(({ type }) => type !== "ImportSpecifier");
  const names = specifiers
    .filter((each) => each.type === "ImportSpecifier")
    .map(({ imported, local }) => property(nameOf(imported), local.name));
  const targets = wholes.map(({ local }) => local.name);
  if (names.length > 0) targets.push(`{${names.join(",")}}`);
  return `const ${targets.map((target) => `${target}=${module}`).join(",")};`;
}

/** Makes each imported name a function that loads its chunk, and calls the function of that name there. */
function importOnCall(
  { source, specifiers }: ESTree.ImportDeclaration,
  functions: ReadonlySet<string>,
): string {
  const declarations = specifiers.map((each) => {
    const name = each.type === "ImportSpecifier" ? nameOf(each.imported) : "*";
    if (!functions.has(name)) {
      throw new Error(
        `${name} is no function, so ${source.value} is needed at once: change chunks.ts`,
      );
    }
    return `const ${each.local.name}=(...all)=>${required(source.value)}.${name}(...all);`;
  });
  return declarations.join("");
}

/** The names under which a chunk exports the functions that it declares. Classes are not among them. */
export function exportedFunctions(code: string): ReadonlySet<string> {
  const { body } = parseSync("chunk.mjs", code).program;
  const declared = new Set(
    body.map((node) => node.type === "FunctionDeclaration" && node.id?.name),
  );
  const exported = body.flatMap((node) =>
    node.type === "ExportNamedDeclaration" ? node.specifiers : [],
  );
  return new Set(
    exported.filter(({ local }) => declared.has(nameOf(local))).map((one) => nameOf(one.exported)),
  );
}

/** Of `export { a } from "b"`, the part that imports. */
function importOfExport({
  declaration,
  source,
  specifiers,
}: ESTree.ExportNamedDeclaration): string {
  if (declaration !== null) throw new Error("a chunk must export its names in lists");
  if (source === null) return "";
  const names = specifiers.map(({ local, exported }) => property(nameOf(local), nameOf(exported)));
  return `const{${names.join(",")}}=${required(source.value)};`;
}

/** In a form in which Node.js finds the names when an ES module imports them. */
function exportsOf(program: ESTree.Program): string {
  const changing = changingNames(program);
  const names = program.body
    .filter((node) => node.type === "ExportNamedDeclaration")
    .flatMap(({ source, specifiers }) =>
      specifiers.map(({ exported, local }) => {
        const name = nameOf(source === null ? local : exported);
        if (changing.has(name)) throw new Error(`${name} is exported, and changes`);
        return property(nameOf(exported), name);
      }),
    );
  return `module.exports={${names.join(",")}};\n`;
}

/** The variables at the top level whose names are assigned to. */
function changingNames(program: ESTree.Program): ReadonlySet<string> {
  const assigned = new Set<string>();
  const note = (target: ESTree.Node): void => {
    if (target.type === "Identifier") assigned.add(target.name);
  };
  new Visitor({
    AssignmentExpression: ({ left }) => note(left),
    UpdateExpression: ({ argument }) => note(argument),
  }).visit(program);
  const variables = program.body
    .flatMap((node) =>
      node.type === "VariableDeclaration" && node.kind !== "const" ? node.declarations : [],
    )
    .flatMap(({ id }) => (id.type === "Identifier" ? [id.name] : []));
  return new Set(variables.filter((name) => assigned.has(name)));
}

function property(key: string, value: string): string {
  return key === value ? key : `${key}:${value}`;
}

function nameOf(name: ESTree.ModuleExportName): string {
  return name.type === "Identifier" ? name.name : JSON.stringify(name.value);
}
