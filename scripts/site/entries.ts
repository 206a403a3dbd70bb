import ts from "typescript";
import { specifierOf, type Subpath, subpaths } from "../bundle/subpaths.ts";

/** The subpaths in the first column of the table in `page`. The others remain only for older programs. */
export function subpathsIn(page: string): readonly Subpath[] {
  const column = page.match(/^\|[^|]*/gm)?.join() ?? "";
  return subpaths.filter((subpath) => column.includes(`\`${specifierOf(subpath)}\``));
}

/**
 * What the module at `path` exports, but for deprecated names. A name may be deprecated in one module and
 * at home in another, so every export on the way to its declaration counts.
 */
export function currentNames(program: ts.Program, path: string): readonly string[] {
  const checker = program.getTypeChecker();
  const file = program.getSourceFile(path);
  const module = file && checker.getSymbolAtLocation(file);
  if (module === undefined) throw new Error(`${path} is no module`);
  const isDeprecated = (symbol: ts.Symbol | undefined): boolean => {
    if (symbol === undefined) return false;
    if (symbol.declarations?.every(isMarked)) return true;
    const isAlias = (symbol.flags & ts.SymbolFlags.Alias) !== 0;
    return isAlias && isDeprecated(checker.getImmediateAliasedSymbol(symbol));
  };
  return checker
    .getExportsOfModule(module)
    .filter((symbol) => !isDeprecated(symbol))
    .map(({ name }) => name);
}

function isMarked(node: ts.Node): boolean {
  if (ts.getJSDocDeprecatedTag(node) !== undefined) return true;
  return ts.isExportSpecifier(node) && isMarked(node.parent.parent);
}
