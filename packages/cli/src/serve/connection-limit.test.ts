import { expect, test } from "vitest";
import { connectionLimit } from "./connection-limit.ts";
import { createLog } from "../logging/log.ts";

test("connectionLimit leaves half of the files to the node, and says so", () => {
  const lines: string[] = [];
  const log = createLog(
    1,
    { format: "json", level: "info" },
    { write: (line) => lines.push(line) },
  );
  expect(connectionLimit(1024, log, 2048)).toBe(1024);
  expect(connectionLimit(1024, log, Number.POSITIVE_INFINITY)).toBe(1024);
  expect(lines).toEqual([]);
  expect(connectionLimit(1024, log, 1024)).toBe(512);
  expect(lines.join("")).toContain("512 clients may connect at once, not 1024");
});

test("connectionLimit asks the system how many files there may be", () => {
  const log = createLog(1, { format: "json", level: "info" }, { write: () => {} });
  const most = connectionLimit(Number.MAX_SAFE_INTEGER, log);
  expect(most).toBeLessThan(Number.MAX_SAFE_INTEGER);
  expect(connectionLimit(1, log)).toBe(1);
});
