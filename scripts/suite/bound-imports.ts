import type { Plugin } from "vitest/config";

/** The imports that a file begins with, and the comments among them. */
const head = /^(?:(?:import |\/\/).*\n)*/;
const ownImport = /^import \{([^}]+)\} from ("(?:\.\.?|@quorate)\/[^"]+");$/gm;

/**
 * Turns the names that transpiled `code` imports from this repository into constants. No line moves.
 *
 * Vitest makes every use of an imported name a call of a getter, and of one more for each re-export. Reading
 * it once means the same as long as no files import in a circle and no export is assigned to,
 * which the checks see to.
 */
export function bindImports(code: string): string {
  return code.replace(head, bind);
}

/** Makes Vitest apply `bindImports` to every file that is not a test. */
export const bindImportsPlugin: Plugin = {
  name: "bind-imports",
  enforce: "post",
  transform: (code, path) =>
    path.endsWith(".test.ts") ? undefined : { code: bindImports(code), map: null },
};

function bind(imports: string): string {
  return imports.replace(ownImport, (_, names: string, from: string, offset: number) => {
    const module = `__bound_${offset}__`;
    return `import * as ${module} from ${from}; const {${names.replaceAll(" as ", ": ")}} = ${module};`;
  });
}
