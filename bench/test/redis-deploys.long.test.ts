// This load takes most of two slow cores, so the second tier runs nothing beside it.
import { expect, test } from "vitest";
import { bench } from "./redis-bench.ts";

test("measures HTTP servers whose instances were replaced under load", async () => {
  const { status, report } = await bench(["--only", "deployed-light", "--alone"]);
  expect(status).toBe(0);
  expect(report().figures).toMatchObject(
    ["ms", "ms", "µs", "%", "%"].map((unit) => ({ group: "requests", unit, failedCount: 0 })),
  );
});
