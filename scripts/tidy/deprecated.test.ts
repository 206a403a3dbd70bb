import { expect, test } from "vitest";
import { noDeprecatedImports } from "./deprecated.ts";

const wal = Object.entries({
  "package.json": '{ "exports": { ".": { "@quorate/source": "./src/internal.ts" } } }',
  "src/internal.ts": 'export * from "./index.ts";\nexport { ours } from "./a.ts";',
  "src/index.ts": 'export { open } from "./a.ts";\nexport * from "./deprecated.ts";',
  "src/deprecated.ts": '/** @deprecated No. */\nexport { ours, type Old } from "./a.ts";',
  "src/testing.ts": '/** @deprecated No. */\nexport { ours } from "./a.ts";',
}).map(([name, text]) => ({ path: `packages/wal/${name}`, text }));

test.each([
  ['import { open, ours } from "@quorate/wal";', 0],
  ['import { open, type Old } from "@quorate/wal";', 1],
  ['import { ours } from "@quorate/wal/testing";', 1],
])("noDeprecatedImports finds in %j: %i", (text, count) => {
  const files = [...wal, { path: "packages/node/src/a.ts", text }];
  expect(noDeprecatedImports(files)).toHaveLength(count);
});
