import { createRequire } from "node:module";
import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { releaseOf } from "../../../scripts/processes/released.ts";
import { unpackWithThread } from "./builds.ts";

test("the program of the store's thread is kept for the last release", () => {
  const library = unpackWithThread(releaseOf("last").version, testProcesses().directory());
  const found: unknown = createRequire(library)("../../../../dist/store-program.cjs");
  expect(found).toEqual({
    storeProgram: expect.stringContaining("quorate-store-thread") as string,
  });
});
