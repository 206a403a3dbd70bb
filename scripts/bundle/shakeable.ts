import { type ESTree, parseSync, Visitor } from "rolldown/utils";
import { type Edit, edited } from "./edits.ts";

// What the ES modules need so that the bundler of an application can leave out all that is unused.

/**
 * A chunk in which each declaration is marked as free of side effects, with the same lines. Otherwise a
 * bundler keeps the chunk's tables and classes, since it cannot tell what `new Map(…)` or a static
 * block does. Throws if the chunk has a statement that no bundler could drop.
 */
export function withPureDeclarations(code: string): string {
  const edits = parseSync("chunk.mjs", code).program.body.flatMap((statement) => {
    if (/^(Import|ExportNamed|Function)Declaration$/.test(statement.type)) return [];
    if (statement.type !== "VariableDeclaration") return refuse(statement);
    return statement.declarations.flatMap(({ id, init }): Edit[] => {
      if (id.type !== "Identifier") return refuse(statement);
      if (init === null || isPlainlyPure(init)) return [];
      const value = code.slice(init.start, init.end);
      // A class takes the name of its variable only if it is assigned directly.
      const isAnonymous = init.type === "ClassExpression" && init.id === null;
      const named = isAnonymous ? value.replace("class", () => `class ${id.name}`) : value;
      return [{ start: init.start, end: init.end, text: `/*#__PURE__*/(()=>(${named}))()` }];
    });
  });
  return edited(code, { start: 0, end: code.length }, edits);

  function refuse({ start, end }: ESTree.Span): never {
    throw new Error(
      "A module of the library may only declare single names at its top level, or bundlers cannot " +
        `drop it. Move this into the function that makes the value: ${code.slice(start, end).slice(0, 200)}`,
    );
  }
}

/** Whether every bundler sees by itself that evaluating `value` has no effect. */
function isPlainlyPure(value: ESTree.Expression): boolean {
  if (value.type !== "ClassExpression") return /^Literal$|FunctionExpression$/.test(value.type);
  return (
    value.superClass === null &&
    value.body.body.every((member) => "computed" in member && !member.computed && !member.static)
  );
}

/**
 * A source file in which `const { name } = await import("path")` has become an import at the top. A bundler
 * would put what is imported late into a file of its own, or keep it although the function that imports it
 * is unused. Throws at an `import()` of another shape.
 */
export function withStaticImports(code: string): string {
  const edits: Edit[] = [];
  let imports = "";
  new Visitor({
    VariableDeclarator({ id, init }) {
      if (id.type !== "ObjectPattern" || init?.type !== "AwaitExpression") return;
      const late = init.argument;
      if (late.type !== "ImportExpression" || late.source.type !== "Literal") return;
      const alias = `late${edits.length}`;
      const names = id.properties.map((each) => {
        const { start, end } = each.type === "Property" ? each.key : each;
        return code.slice(start, end);
      });
      const text = `{ ${names.map((name) => `${name}: ${alias}.${name}`).join(", ")} }`;
      edits.push({ start: late.start, end: late.end, text });
      imports += `\nimport * as ${alias} from ${JSON.stringify(late.source.value)};`;
    },
    ImportExpression({ start, end }) {
      if (edits.at(-1)?.start === start) return;
      throw new Error(`Write ${code.slice(start, end)} as: const { name } = await import("path")`);
    },
  }).visit(parseSync("source.ts", code).program);
  return edited(code, { start: 0, end: code.length }, edits) + imports;
}
