import { lookup } from "node:dns";
import { once } from "node:events";
import net from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import type { PeerTls } from "../tls/peers.ts";
import { dial } from "./dial.ts";

/** Stands for TLS whose handshake ends when the test says so. */
const tls = {
  connect: (address: net.TcpNetConnectOpts) => net.connect(address),
} as unknown as PeerTls;

test.for([
  ["without TLS", undefined, "welcome"],
  ["during the TLS handshake", tls, "end of the TLS handshake"],
  ["after the TLS handshake", tls, "welcome"],
] as const)("silence %s suggests a blocked process and the MTU", async ([, own, missing]) => {
  const server = net.createServer((socket) => socket.on("error", () => {}).resume());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as net.AddressInfo;
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => {
    vi.useRealTimers();
    server.close();
  });
  const { socket } = dial({ host: "127.0.0.1", port }, { tls: own, lookup, timeoutMs: 1000 });
  await once(socket, "connect");
  if (own !== undefined && missing === "welcome") socket.emit("secureConnect");
  vi.advanceTimersByTime(1000);
  expect(String(await once(socket, "error"))).toMatch(
    new RegExp(`no ${missing} within 1000 ms; .*may be blocked.*MTU`),
  );
});
