// Node's HTTP server alone: it reads the body of a write, and answers with what `quorate serve` would say.
import { createServer } from "node:http";

let index = 0;

createServer((request, response) => {
  if (request.url === "/metrics") {
    const { user, system } = process.cpuUsage();
    response.end(`process_cpu_seconds_total ${(user + system) / 1e6}\n`);
    return;
  }
  request.resume().on("end", () => {
    index += 1;
    const body = `${JSON.stringify({ index, previousIndex: index - 1, revision: index })}\n`;
    const headers = {
      etag: `"${index}"`,
      "x-quorate-index": index,
      "content-type": "application/json",
      "content-length": body.length,
      "cache-control": "no-store",
      "x-content-type-options": "nosniff",
    };
    response.writeHead(200, headers).end(body);
  });
}).listen(Number(process.argv[2]), "127.0.0.1");
