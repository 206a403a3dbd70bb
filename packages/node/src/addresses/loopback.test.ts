import { expect, test } from "vitest";
import { isLoopback } from "./loopback.ts";

test("isLoopback knows this machine however it is written, and nothing else", () => {
  const own = ["localhost", "LOCALHOST", "localhost.", "127.0.0.1", "127.9.9.9", "::1"];
  const mapped = ["0:0:0:0:0:0:0:1", "::ffff:127.0.0.1"];
  expect([...own, ...mapped].filter((host) => !isLoopback(host))).toEqual([]);
  const others = [
    "0.0.0.0",
    "::",
    "10.0.0.1",
    "fe80::1%eth0",
    "localhost.example",
    "db-1",
    "127.1.x",
  ];
  expect(others.filter(isLoopback)).toEqual([]);
});
