import { expect, test } from "vitest";
import { bench } from "./redis-bench.ts";

test("measures HTTP servers whose instances were replaced under load", async () => {
  const args = ["--only", "deployed-light", "--alone", "--adaptive"];
  const { status, stderr, report } = await bench(args);
  expect(status).toBe(0);
  expect(report().figures).toMatchObject(
    ["ms", "ms", "µs", "%", "%"].map((unit) => ({ group: "requests", unit, failedCount: 0 })),
  );
  // With fewer requests, most of the nine replacements could meet none.
  expect(Number(/(\d+) requests were answered during/.exec(stderr)?.[1])).toBeGreaterThan(300);
});
