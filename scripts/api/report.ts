import { type ESTree, parseSync } from "rolldown/utils";
import { type Edit, edited } from "../bundle/edits.ts";
import { idOf, parseDeclarations, referencesIn } from "./syntax.ts";

/** The text of a file of the bundle, by its name. */
export type ReadFile = (name: string) => string;

/** All statements of one name in a file of the bundle. */
interface Declaration {
  readonly file: DeclarationFile;
  readonly name: string;
  readonly statements: ESTree.Node[];
}

/** What a name in a file stands for: something of its own, or what another module exports. */
type Binding = Declaration | { readonly name: string; readonly from: string };

interface DeclarationFile {
  readonly text: string;
  readonly comments: readonly ESTree.Span[];
  readonly bindings: Map<string, Binding>;
  /** The local name of each export. */
  readonly exports: Map<string, string>;
}

const head = `// The published interface, without its comments. \`npm run api\` writes this file.
// Above a declaration are the entries that export it. The others are reached through those.`;

/**
 * The interface of a bundle as one file of declarations, in the order of their names. `stems` has the name
 * of each entry's files, by what users import.
 */
export function reportOf(stems: ReadonlyMap<string, string>, read: ReadFile): string {
  const linker = new Linker(read);
  const places = new Map<Binding, string[]>();
  for (const [specifier, stem] of stems) {
    const file = linker.file(`./${stem}.cjs`);
    const values = valuesIn(read(`${stem}.js`));
    for (const [name, local] of file.exports) {
      const binding = linker.resolve(file, local);
      if (binding === undefined) throw new Error(`${specifier} does not declare ${name}`);
      const place = [
        specifier,
        ...(name === linker.nameOf(binding) ? [] : ["as", name]),
        ...(isValue(binding) && !values.has(name) ? ["(type)"] : []),
      ];
      places.set(binding, [...(places.get(binding) ?? []), place.join(" ")]);
    }
  }
  // Printing gives names to more bindings, which this loop then reaches too.
  const blocks: { key: string; text: string }[] = [];
  for (const [binding, name] of linker.names) {
    const entries = places.get(binding);
    const above = entries === undefined ? "" : `// ${entries.join(", ")}\n`;
    const key = `${"from" in binding ? "" : "~"}${name.toLowerCase()} ${name}`;
    blocks.push({ key, text: above + linker.print(binding) });
  }
  const sorted = blocks.toSorted((a, b) => (a.key < b.key ? -1 : 1));
  return `${[head, ...sorted.map(({ text }) => text)].join("\n\n")}\n`;
}

function valuesIn(code: string): ReadonlySet<string | null> {
  const { staticExports } = parseSync("entry.js", code).module;
  return new Set(staticExports.flatMap(({ entries }) => entries.map((e) => e.exportName.name)));
}

function isValue(binding: Binding): boolean {
  const types = ["TSInterfaceDeclaration", "TSTypeAliasDeclaration"];
  return "file" in binding && binding.statements.some(({ type }) => !types.includes(type));
}

/** Follows names through the files of a bundle, and gives each declaration a name of its own. */
class Linker {
  /** Of two declarations with one name, the one that is reached later gets a number: `Peer_2`. */
  readonly names = new Map<Binding, string>();
  readonly #read: ReadFile;
  readonly #files = new Map<string, DeclarationFile>();
  readonly #foreign = new Map<string, Binding>();
  readonly #counts = new Map<string, number>();

  constructor(read: ReadFile) {
    this.#read = read;
  }

  file(specifier: string): DeclarationFile {
    const file =
      this.#files.get(specifier) ?? fileOf(this.#read(`${specifier.slice(2, -4)}.d.cts`));
    this.#files.set(specifier, file);
    return file;
  }

  /** Undefined for a global, such as `Promise`. */
  resolve(file: DeclarationFile, name: string): Binding | undefined {
    const binding = file.bindings.get(name);
    if (binding === undefined || "file" in binding) return binding;
    if (binding.from.startsWith("./")) {
      const other = this.file(binding.from);
      return this.resolve(other, other.exports.get(binding.name) ?? binding.name);
    }
    const key = `${binding.from} ${binding.name}`;
    if (!this.#foreign.has(key)) this.#foreign.set(key, binding);
    return this.#foreign.get(key);
  }

  nameOf(binding: Binding): string {
    const known = this.names.get(binding);
    if (known !== undefined) return known;
    const isModule = "from" in binding && binding.name === "default";
    const stem = isModule ? binding.from.replace(/.*\W/, "") : binding.name.replace(/\$\d+$/, "");
    const count = (this.#counts.get(stem) ?? 0) + 1;
    const name = count === 1 ? stem : `${stem}_${count}`;
    this.#counts.set(stem, count);
    this.names.set(binding, name);
    return name;
  }

  print(binding: Binding): string {
    if ("from" in binding) {
      const name = this.nameOf(binding);
      const clause = name === binding.name ? name : `${binding.name} as ${name}`;
      return `import { ${clause} } from "${binding.from}";`;
    }
    return binding.statements.map((each) => this.#statement(binding.file, each)).join("\n");
  }

  #statement(file: DeclarationFile, statement: ESTree.Node): string {
    const renamed = [idOf(statement) ?? [], referencesIn(statement)].flat().flatMap((id) => {
      const binding = this.resolve(file, id.name);
      return binding === undefined ? [] : { ...id, text: this.nameOf(binding) };
    });
    const comments = file.comments
      .filter(({ start, end }) => start > statement.start && end < statement.end)
      .map(({ start, end }): Edit => ({ start, end, text: "" }));
    const text = edited(file.text, statement, [...renamed, ...comments]).replace(/\s+$/gm, "");
    // One line for each member of an interface or a class, and for each object in a union.
    const isBlock = "body" in statement && statement.body !== null;
    const joined = text
      .replace(isBlock ? /\n(?: {4,}| {2}(?=[{})\]]))/g : /\n */g, " ")
      .replace(/(?<=\S) {2,}/g, " ");
    return isBlock ? joined : joined.replaceAll("} | {", "}\n  | {");
  }
}

function fileOf(text: string): DeclarationFile {
  const { program, comments } = parseDeclarations(text);
  const file: DeclarationFile = { text, comments, bindings: new Map(), exports: new Map() };
  for (const outer of program.body) {
    const statement = (outer.type === "ExportNamedDeclaration" && outer.declaration) || outer;
    const name = idOf(statement)?.name;
    if (statement !== outer && name !== undefined) file.exports.set(name, name);
    if (statement.type === "ImportDeclaration") {
      for (const each of statement.specifiers) {
        const imported = each.type === "ImportSpecifier" ? spelled(each.imported) : "default";
        file.bindings.set(each.local.name, { name: imported, from: statement.source.value });
      }
    } else if (statement.type === "ExportNamedDeclaration") {
      for (const { local, exported } of statement.specifiers) {
        file.exports.set(spelled(exported), spelled(local));
      }
    } else if (name === undefined) {
      throw new Error(`the report has no place for: ${text.slice(statement.start, statement.end)}`);
    } else {
      const known = file.bindings.get(name);
      if (known !== undefined && "file" in known) known.statements.push(statement);
      else file.bindings.set(name, { file, name, statements: [statement] });
    }
  }
  return file;
}

function spelled(name: ESTree.ModuleExportName): string {
  return name.type === "Identifier" ? name.name : name.value;
}
