import { expect, test } from "vitest";
import { endsIn } from "./dqlite.ts";

test("only the successful writes of a report count, at the time of their end", () => {
  const report = [
    "n 2",
    "n_err 1",
    "avg [ms] 1.500000",
    "measurements [timestamp in ns] [ms]",
    "5000000 1.000000",
    "7000000 2.500000",
    "",
    "errors",
    "6000000 database is locked",
  ];
  expect(endsIn(report.join("\n"))).toEqual([6, 9.5]);
});
