import { expect, test } from "vitest";
import { CloseHooks } from "./close-hooks.ts";

test("steps run once and one at a time, and the first begins synchronously", async () => {
  const log: string[] = [];
  const step = (name: string) => async () => {
    log.push(`${name}(`);
    await Promise.resolve();
    log.push(")");
  };
  const hooks = new CloseHooks(step("c"));
  hooks.append(step("d"));
  hooks.prepend(step("b"));
  hooks.append(step("e"));
  hooks.prepend(step("a"));
  void hooks.close();
  expect(log).toEqual(["a("]);
  await hooks.close();
  expect(log.join("")).toBe("a()b()c()d()e()");
});

test("every step runs despite failures, and the store's own error is reported", async () => {
  const log: string[] = [];
  const failing = (name: string) => () => {
    log.push(name);
    throw new Error(name);
  };
  const hooks = new CloseHooks(failing("store"));
  hooks.prepend(failing("server"));
  hooks.append(failing("directory"));
  await expect(hooks.close()).rejects.toThrow("store");
  expect(log).toEqual(["server", "store", "directory"]);
});
