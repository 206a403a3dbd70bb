import { connect } from "node:net";

/** How many clients write, how much each time, and for how long. */
export interface HttpLoad {
  readonly clients: number;
  readonly bytes: number;
  readonly seconds: number;
}

/**
 * Puts values at `port`, and resolves with how many. Each client has a connection and a key of its own, and
 * waits for each answer. They use bare sockets: Node's HTTP client would take more time than the server.
 */
export async function writeOverHttp(port: number, load: HttpLoad): Promise<number> {
  const endMs = performance.now() + load.seconds * 1000;
  const counts = await Promise.all(
    Array.from({ length: load.clients }, (_, client) => {
      const head = [
        `PUT /v1/kv/${String(client).padStart(8, "0")} HTTP/1.1`,
        `host: 127.0.0.1:${port}`,
        `content-length: ${load.bytes}`,
      ];
      const request = Buffer.from(`${head.join("\r\n")}\r\n\r\n${"v".repeat(load.bytes)}`);
      return repeat(port, request, endMs);
    }),
  );
  return counts.reduce((sum, count) => sum + count, 0);
}

function repeat(port: number, request: Buffer, endMs: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: "127.0.0.1", port, noDelay: true });
    let [answer, count] = ["", 0];
    socket.setTimeout(30_000, () => socket.destroy(new Error("a write was not answered")));
    socket.on("error", reject).on("close", () => reject(new Error("a connection was closed")));
    socket.setEncoding("latin1").on("data", (chunk: string) => {
      answer += chunk;
      if (!answer.endsWith("}\n")) return;
      if (!answer.startsWith("HTTP/1.1 200")) return void socket.destroy(new Error(answer));
      answer = "";
      count += 1;
      if (performance.now() < endMs) return void socket.write(request);
      resolve(count);
      socket.destroy();
    });
    socket.write(request);
  });
}
