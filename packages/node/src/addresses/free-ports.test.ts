import { once } from "node:events";
import { connect, Server } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { freePorts, freeRange } from "./free-ports.ts";

test("freePorts gives a port although somebody else calls it first", async () => {
  const { address } = Server.prototype;
  const ended: Promise<unknown>[] = [];
  const spy = vi.spyOn(Server.prototype, "address").mockImplementationOnce(function (this: Server) {
    const own = address.call(this);
    if (typeof own === "object" && own !== null) {
      ended.push(once(connect(own.port, "127.0.0.1").resume(), "close"));
    }
    return own;
  });
  onTestFinished(() => spy.mockRestore());
  expect(await freePorts(1)).toHaveLength(1);
  expect(await Promise.all(ended)).toHaveLength(1);
});

test("freeRange keeps clear of the ports that systems pick, which freePorts hands out", async () => {
  expect((await freeRange(3)) + 3).toBeLessThan(32_768);
});
