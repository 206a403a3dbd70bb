// An API server of three processes, with one configuration and one rate limit.
import cluster from "node:cluster";
import { createServer, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { defaultStore } from "quorate";

if (cluster.isPrimary) {
  process.env["QUORATE_DISCOVER"] ??= "local";
  for (let count = 0; count < 3; count++) cluster.fork();
  // The new worker takes over the folder of the one that has ended.
  cluster.on("exit", () => setTimeout(() => cluster.fork(), 1000));
} else {
  const store = await defaultStore();
  const config = await store.as<number>("json").mirror("config/");
  const windowMs = Number(process.env["WINDOW_MS"] ?? 60_000);

  const answer = async (request: IncomingMessage): Promise<[number, string]> => {
    if (request.method === "PUT" && request.url === "/limit") {
      const limit = Number.parseInt(await text(request), 10);
      if (!(limit > 0)) return [400, "the limit must be a positive number"];
      await store.put("config/limit", limit);
      return [200, `the limit is ${limit}`];
    }
    const limit = config.get("limit") ?? 10;
    const { allowed } = await store.rateLimit("used", { limit, windowMs });
    return allowed ? [200, `hello from ${process.pid}`] : [429, "too many requests"];
  };

  const server = createServer((request, response) => {
    answer(request).then(
      ([status, body]) => response.writeHead(status).end(`${body}\n`),
      (error: unknown) => response.writeHead(503).end(`${String(error)}\n`),
    );
  });
  const port = Number(process.env["PORT"] ?? 3000);
  server.listen(port, "127.0.0.1", () => console.log(`${process.pid} listens on ${port}`));
}
