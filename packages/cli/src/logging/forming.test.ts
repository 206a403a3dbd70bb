import { presented, RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { formingLogger } from "./forming.ts";

test.for([
  [true, "info"],
  [false, "warn"],
] as const)(
  "a founding is logged once, and as information if it is a first start: %s",
  ([isNews, level]) => {
    const lines: unknown[][] = [];
    const log = {
      info: (...line: unknown[]) => lines.push(["info", ...line]),
      warn: (...line: unknown[]) => lines.push(["warn", ...line]),
    };
    const logger = formingLogger(log as never);
    const event = { kind: "founded", origin: "abc", id: 1 } as const;
    logger.onError(presented(new RaftError("log_lost", "founded", { cause: event }), { isNews }));
    logger.onForming(event);
    expect(lines).toEqual([[level, { event: "founded", node: 1, origin: "abc" }, "founded"]]);
  },
);

test("a group that continues without a warning is not said to have lost writes", () => {
  const lines: unknown[] = [];
  const log = {
    info: (_: object, text: string) => lines.push(["info", text]),
    warn: (_: object, text: string) => lines.push(["warn", text]),
  };
  formingLogger(log as never).onForming({ kind: "continued", origin: "abc", id: 1, other: "def" });
  expect(lines).toEqual([["info", expect.stringContaining("no write is lost")]]);
});
