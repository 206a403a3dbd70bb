// One host of the wallet service. Clients use its HTTP port, and the other hosts use its address in --cluster.
import { createServer } from "node:http";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { startHost } from "quorate";
import { answer } from "./routes.ts";
import { wallet } from "./wallet.ts";

const { values } = parseArgs({
  options: {
    id: { type: "string" },
    cluster: { type: "string", default: "1=127.0.0.1:7201,2=127.0.0.1:7202,3=127.0.0.1:7203" },
    join: { type: "boolean", default: false },
    port: { type: "string" },
    data: { type: "string", default: "data" },
  },
});
const id = Number(values.id);
const pairs = values.cluster.split(",").map((pair) => pair.split("="));
const host = await startHost({
  id,
  cluster: new Map(pairs.map(([other, address = ""]) => [Number(other), address])),
  dataDir: join(values.data, `${id}`),
  join: values.join,
  // Hosts that listen for other machines need a secret.
  secret: process.env["QUORATE_SECRET"],
  // Every group is a wallet, whichever host has created or restored it.
  groups: () => ({ stateMachine: wallet }),
});

const server = createServer((request, response) => {
  void answer(host, request).then(([status, body]) =>
    response
      .writeHead(status, { "content-type": "application/json" })
      .end(`${JSON.stringify(body)}\n`),
  );
});
const port = Number(values.port ?? 7300 + id);
server.listen(port, "127.0.0.1", () => {
  console.log(`Host ${id} is process ${process.pid}, and listens at http://127.0.0.1:${port}.`);
});

/** Stops taking requests, and then closes the host, which hands over the groups that it leads. */
async function stop(): Promise<void> {
  server.close();
  await host.close();
  setImmediate(() => server.closeAllConnections());
}

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void stop());
