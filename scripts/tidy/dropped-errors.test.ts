import { expect, test } from "vitest";
import { noErrorDropped } from "./dropped-errors.ts";

const path = "packages/node/src/x.ts";

test.each([
  "storing.catch(() => {});",
  "disk.list().then(use, () => []);",
  "Promise.all(steps).catch(() => {});",
  "try { this.#save(); } catch {}",
  "try { await storing; } catch {}",
  "await Promise.allSettled(steps);",
  "Promise.allSettled(steps).then(() => {});",
])("noErrorDropped refuses %j, except in a test", (text) => {
  expect(noErrorDropped({ path, text })).toMatchObject([{ line: 1, rule: "no-error-dropped" }]);
  expect(noErrorDropped({ path: "packages/node/src/x.test.ts", text })).toEqual([]);
});

test.each([
  "storing.then(() => {}).catch(ignoreError);",
  "try { save(); } catch (error) { warn(error); }",
  "try { JSON.parse(text); } catch {}",
  'import { stat } from "node:fs/promises";\nstat(path).catch(() => {});',
  "const results = await Promise.allSettled(steps);",
])("noErrorDropped accepts %j", (text) => {
  expect(noErrorDropped({ path, text })).toEqual([]);
});
