// Reads the public options of the ways to start a member from their types.
import { join } from "node:path";
import ts from "typescript";
import { root } from "../tree.ts";

/** An option that the published types have. */
export interface PublicOption {
  /** With the path of its object, such as `raft.preVote`. */
  readonly name: string;
  /** The text of its doc comment, without the tags. */
  readonly comment: string;
  /** The text of its tag `@default`; empty if it has none. */
  readonly byDefault: string;
}

const sources = {
  openStore: "packages/app/src/open-store.ts",
  defaultStore: "packages/app/src/default-store.ts",
  startReplica: "packages/app/src/replica/start.ts",
};

/** The options that are objects of further options. */
const nested: ReadonlySet<string> = new Set(["raft", "tls", "connections", "history"]);

/** For each function, the options of each kind of object that one of its overloads takes. */
export function publicOptions(): Record<keyof typeof sources, PublicOption[][]> {
  const program = ts.createProgram(
    Object.values(sources).map((path) => join(root, path)),
    {
      module: ts.ModuleKind.NodeNext,
      customConditions: ["@quorate/source"],
      lib: ["lib.esnext.d.ts"],
      types: [],
      strict: true,
    },
  );
  const checker = program.getTypeChecker();
  const kindsOf = (name: keyof typeof sources): PublicOption[][] => {
    const file = program.getSourceFile(join(root, sources[name]));
    const module = file && checker.getSymbolAtLocation(file);
    const symbol = module && checker.tryGetMemberInModuleExports(name, module);
    if (symbol === undefined) throw new Error(`${sources[name]} does not export ${name}`);
    return checker
      .getTypeOfSymbol(symbol)
      .getCallSignatures()
      .flatMap(({ parameters }) => parameters.map((one) => checker.getTypeOfSymbol(one)))
      .flatMap((type) => (type.isUnion() ? type.types : [type]))
      .map((type) => optionsIn(checker, type, ""));
  };
  return {
    openStore: kindsOf("openStore"),
    defaultStore: kindsOf("defaultStore"),
    startReplica: kindsOf("startReplica"),
  };
}

function optionsIn(checker: ts.TypeChecker, type: ts.Type, path: string): PublicOption[] {
  return type.getProperties().flatMap((property) => {
    const tags = new Map(property.getJsDocTags(checker).map(({ name, text }) => [name, text]));
    const own = checker.getTypeOfSymbol(property).getNonNullableType();
    // A kind of object forbids an option by giving it the type `undefined`.
    if (tags.has("internal") || (own.flags & ts.TypeFlags.Never) !== 0) return [];
    const name = path + property.name;
    if (nested.has(name)) return optionsIn(checker, own, `${name}.`);
    const comment = ts.displayPartsToString(property.getDocumentationComment(checker));
    return [{ name, comment, byDefault: ts.displayPartsToString(tags.get("default")) }];
  });
}
