import { type ESTree, parseSync } from "rolldown/utils";

/** A file of declarations, parsed. Throws if it has a syntax error. */
export function parseDeclarations(text: string): ReturnType<typeof parseSync> {
  const parsed = parseSync("interface.d.ts", text);
  const [error] = parsed.errors;
  if (error !== undefined) throw new Error(error.codeframe ?? error.message);
  return parsed;
}

/** The name that a statement declares, if it does. */
export function idOf(node: ESTree.Node): (ESTree.Span & { readonly name: string }) | undefined {
  const holder = node.type === "VariableDeclaration" ? node.declarations[0] : node;
  const id = holder !== undefined && "id" in holder ? holder.id : undefined;
  if (id?.type !== "Identifier") return undefined;
  // The span of a constant's name includes its type.
  return { name: id.name, start: id.start, end: id.start + id.name.length };
}

/** The nodes directly below `node`, each with the name of the field that holds it. */
export function childrenOf(node: ESTree.Node): readonly (readonly [string, ESTree.Node])[] {
  return Object.entries(node).flatMap(([field, value]) =>
    [value]
      .flat()
      .filter(isNode)
      .map((child) => [field, child] as const),
  );
}

function isNode(value: unknown): value is ESTree.Node {
  return typeof value === "object" && value !== null && "type" in value;
}

const referring = new Set(["typeName", "exprName", "left", "expression", "superClass", "object"]);

/** The identifiers below `node` that name a declaration outside it. Type parameters are none. */
export function referencesIn(
  node: ESTree.Node,
  hidden: readonly string[] = [],
): readonly (ESTree.Span & { readonly name: string })[] {
  const inScope = [...hidden, ...parametersOf(node)];
  return childrenOf(node).flatMap(([field, child]) => {
    const isComputed = field === "key" && "computed" in node && node.computed;
    if (child.type !== "Identifier" || !(referring.has(field) || isComputed)) {
      return referencesIn(child, inScope);
    }
    return inScope.includes(child.name) ? [] : [child];
  });
}

function parametersOf(node: ESTree.Node): readonly string[] {
  if (node.type === "TSMappedType") return [node.key.name];
  if (node.type === "TSConditionalType") return inferredIn(node.extendsType);
  if (!("typeParameters" in node)) return [];
  return node.typeParameters?.params.map(({ name }) => name.name) ?? [];
}

function inferredIn(node: ESTree.Node): readonly string[] {
  if (node.type === "TSInferType") return [node.typeParameter.name.name];
  return childrenOf(node).flatMap(([, child]) => inferredIn(child));
}
