import { connect, createServer, type Server } from "node:net";

/**
 * Finds `count` ports on the loopback interface that nothing listens on. Each port has just had a
 * connection that was closed from this side, so for the next minute the system does not give it to
 * a program that asks for any free port. A program that asks for the port by its number gets it.
 */
export async function freePorts(count: number): Promise<number[]> {
  const servers = await Promise.all(Array.from({ length: count }, () => listen(0)));
  return await Promise.all(servers.map((server) => release(server)));
}

async function listen(port: number): Promise<Server> {
  // Somebody may still be calling whoever had the port before, so every connection is ended.
  const server = createServer((socket) => socket.on("error", () => {}).end(() => socket.destroy()));
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(port, "127.0.0.1", resolve);
  });
  return server;
}

/** Ends `server` after a connection that it was the first to end, and returns its port. */
async function release(server: Server): Promise<number> {
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("the server has no port");
  const client = connect(address.port, "127.0.0.1").resume();
  await new Promise((resolve) => client.once("close", resolve));
  await new Promise((resolve) => server.close(resolve));
  return address.port;
}

/**
 * Finds `count` consecutive ports that nothing listened on just now, and resolves with the first.
 */
export async function freeRange(count: number): Promise<number> {
  for (;;) {
    // Below those that systems pick: there, a port that seems free may have been promised by `freePorts`.
    const [picked = 0] = await freePorts(1);
    const first = count === 1 ? picked : 10_000 + (picked % 20_000);
    if (await areFree(first, count)) return first;
  }
}

async function areFree(first: number, count: number): Promise<boolean> {
  const ports = Array.from({ length: count }, (_, at) => first + at);
  const tries = await Promise.allSettled(ports.map((port) => listen(port)));
  const servers = tries.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  await Promise.all(servers.map((server) => release(server)));
  return servers.length === count;
}
