import { expect, onTestFinished, test, vi } from "vitest";
import { GuestClock } from "../system/clock.ts";
import { LinkedThread } from "./linked-thread.ts";
import { threadSettings } from "./settings.ts";

test("what Node.js says on a thread's own port is not taken for the start of its link", async () => {
  const program = `
    require("node:worker_threads").parentPort.postMessage({ "watch:require": ["a.js"] });
    throw new Error("the program is broken");`;
  const starting = LinkedThread.start(program, new GuestClock(), undefined);
  await expect(starting).rejects.toThrow("the program is broken");
});

test("a process whose permissions are only audited may start a thread", () => {
  const { execArgv } = process;
  const permission = Object.getOwnPropertyDescriptor(process, "permission");
  onTestFinished(() => {
    process.execArgv = execArgv;
    if (permission === undefined) Reflect.deleteProperty(process, "permission");
    else Object.defineProperty(process, "permission", permission);
  });
  Object.defineProperty(process, "permission", { value: {}, configurable: true });
  process.execArgv = ["--permission-audit"];
  expect(threadSettings().execArgv).toContain("--permission-audit");
});

test("a thread inherits all options that it can have, but none that loads code", async () => {
  const { execArgv } = process;
  onTestFinished(() => {
    process.execArgv = execArgv;
    vi.unstubAllEnvs();
  });
  vi.stubEnv("NODE_OPTIONS", '--title "a shop" --max_http_header_size 20000 -r ./agent.cjs');
  process.execArgv = [
    ...["--import", "./agent.mjs", "--expose-gc", "--use-openssl-ca", "--input-type=module"],
    ...["--no-network-family-autoselection", "--dns-result-order", "ipv4first", "--eval", "1"],
  ];
  const program = `throw new Error(require("node:http").maxHeaderSize + " " + process.execArgv);`;
  await expect(LinkedThread.start(program, new GuestClock(), undefined)).rejects.toMatchObject({
    message:
      "20000 --max-http-header-size=20000,--no-network-family-autoselection,--dns-result-order=ipv4first",
  });
});
