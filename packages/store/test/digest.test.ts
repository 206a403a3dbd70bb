import { expect, test } from "vitest";
import { historyDefault } from "../src/model/limits.ts";
import { DrivenMachine, put } from "./driven-machine.ts";

// Members of different versions compare their digests, so these must never change.
test.for([
  [2, "0000000000000001bb10e0b6379c8f21a6f68021ce4c90a7"],
  [3, "0000000000000001bb10e0b6379c8f21a6f68021ce4c90a7"],
  [4, "0000000000000001bb10e0b6379c8f212c71289ef5a67003"],
] as const)("a state of format %i with deletes has its known digest", ([format, digest]) => {
  const driven = new DrivenMachine([
    put("a"),
    put("b", "v".repeat(99)),
    put("c", "w".repeat(9000)),
  ]);
  driven.write({ kind: "delete", key: "a" });
  driven.step({ kind: "upgrade", limits: historyDefault, format });
  driven.write({ kind: "delete", key: "b" });
  expect(Buffer.from(driven.machine.digest()).toString("hex")).toBe(digest);
});
