import { RaftError } from "@quorate/core";
import { type Subcode, withSubcode } from "@quorate/runtime";
import { expect, test } from "vitest";
import { statusOfWrite } from "./status.ts";

test("a write that finds no memory keeps its cause, and any other that is too much gets etcd's words", () => {
  const told = (reason: string, subcode?: Subcode): unknown => {
    const { code, message } = statusOfWrite(withSubcode(subcode, new RaftError("busy", reason)));
    return [code, message];
  };
  expect(told("delete data", "no_memory")).toEqual([8, "etcdserver: delete data"]);
  expect(told("9 proposals are pending")).toEqual([8, "etcdserver: too many requests"]);
});
