import { type Finding, isShipped, isTest, type SourceText } from "./source.ts";

const variable = /\bQUORATE_[A-Z_]*[A-Z]\b/g;

/** Every environment variable that a page names also occurs in a test of the packages. */
export function variablesTested(files: readonly SourceText[]): readonly Finding[] {
  const tests = files.filter((file) => file.path.startsWith("packages/") && isTest(file));
  const tested = new Set(tests.flatMap(({ text }) => text.match(variable) ?? []));
  return files
    .filter(({ path }) => path.endsWith(".md"))
    .flatMap(({ path, text }) =>
      namedIn(text)
        .filter(({ name }) => !tested.has(name))
        .map(({ name, line }) => {
          return { path, line, rule: "variables-tested", message: `no test uses ${name}` };
        }),
    );
}

const listPath = "packages/node/src/system/variables.ts";

/** Every variable that a page or the library names is in the list by which misspelt ones are recognized. */
export function variablesListed(files: readonly SourceText[]): readonly Finding[] {
  const list = files.find(({ path }) => path === listPath);
  if (list === undefined) return [];
  return files
    .filter((file) => isShipped(file) || /^(README|docs\/.*)\.md$/.test(file.path))
    .flatMap(({ path, text }) =>
      namedIn(text)
        .filter(({ name }) => !list.text.includes(JSON.stringify(name.replace("QUORATE_", ""))))
        .map(({ name, line }) => {
          return { path, line, rule: "variables-listed", message: `${listPath} lacks ${name}` };
        }),
    );
}

/** A table whose first column is headed `QUORATE_…` has the rest of the names there. */
function namedIn(text: string): readonly { readonly name: string; readonly line: number }[] {
  let isInTable = false;
  return text.split("\n").flatMap((row, at) => {
    isInTable = row.startsWith("| `QUORATE_…` |") || (isInTable && row.startsWith("|"));
    const cell = isInTable ? (row.split("|")[1] ?? "") : "";
    const whole = cell.replaceAll(/`(?=[A-Z_]+`)/g, "`QUORATE_");
    return (`${whole} ${row}`.match(variable) ?? []).map((name) => ({ name, line: at + 1 }));
  });
}
