import { expect, test } from "vitest";
import { noneOnlyTested } from "./only-tested.ts";

test("noneOnlyTested refuses source that only tests import, unless it is an entry", () => {
  const files = Object.entries({
    "src/index.ts": 'import "./used.ts";',
    "src/used.ts": "",
    "src/unused.ts": "",
    "src/used.test.ts": 'import "./index.ts"; import "./used.ts"; import "../test/cluster.ts";',
    "test/cluster.ts": 'import "../src/unused.ts";',
  }).map(([path, text]) => ({ path: `packages/core/${path}`, text }));
  expect(noneOnlyTested(files)).toMatchObject([{ path: "packages/core/src/unused.ts" }]);
});
