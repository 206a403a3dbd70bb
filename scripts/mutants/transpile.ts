import { transformSync } from "rolldown/utils";

/** Transpiles one TypeScript file to JavaScript. Throws `SyntaxError` if it is not well-formed. */
export function transpile(path: string, text: string): string {
  const { code, errors } = transformSync(path, text, {
    target: "node26",
    tsconfig: false,
    typescript: { onlyRemoveTypeImports: true, rewriteImportExtensions: "rewrite" },
  });
  const [first] = errors;
  if (first === undefined) return code;
  throw new SyntaxError(`${path}: ${first.message}`);
}
