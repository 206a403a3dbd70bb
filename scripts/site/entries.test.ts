import ts from "typescript";
import { expect, test } from "vitest";
import { currentNames, subpathsIn } from "./entries.ts";

test("subpathsIn takes only the first column of a table", () => {
  const page = "`quorate/sim`\n| `quorate` | `quorate/core` |\n| `quorate/wal`, `quorate/wire` | |";
  expect(subpathsIn(page).map(({ name }) => name)).toEqual(["index", "wire", "wal"]);
});

test("currentNames leaves out a deprecated name only where it is deprecated", () => {
  const texts: Record<string, string> = {
    "/a.ts": "export let kept, one, two;\n/** @deprecated */\nexport class Old {}",
    "/old.ts": `
      export {
        /** @deprecated */
        one,
      } from "./a";
      /** @deprecated */
      export { two } from "./a";`,
    "/main.ts": 'export { kept, Old } from "./a"; export * from "./old";',
  };
  const options = { noLib: true, types: [] };
  const host = ts.createCompilerHost(options, true);
  host.readFile = (path) => texts[path];
  host.fileExists = (path) => path in texts;
  const program = ts.createProgram(["/main.ts"], options, host);
  expect(currentNames(program, "/main.ts")).toEqual(["kept"]);
  expect(currentNames(program, "/a.ts")).toEqual(["kept", "one", "two"]);
});
