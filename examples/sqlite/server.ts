// One member of the bank. Clients use its HTTP port, and the other members use its address in --cluster.
import { createServer } from "node:http";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { schema } from "./bank.ts";
import { startDatabase } from "./database.ts";
import { answer } from "./routes.ts";

const { values } = parseArgs({
  options: {
    id: { type: "string" },
    cluster: { type: "string", default: "1=127.0.0.1:7601,2=127.0.0.1:7602,3=127.0.0.1:7603" },
    "cluster-id": { type: "string", default: "bank" },
    join: { type: "boolean", default: false },
    port: { type: "string" },
    data: { type: "string", default: "data" },
  },
});
const id = Number(values.id);
const pairs = values.cluster.split(",").map((pair) => pair.split("="));
const cluster = new Map(pairs.map(([member, address = ""]) => [Number(member), address]));
const dataDir = join(values.data, `${id}`);
const options = { id, cluster, dataDir, clusterId: values["cluster-id"], join: values.join };
// Members that listen for other machines need a secret.
const secret = process.env["QUORATE_SECRET"];
const database = await startDatabase({ ...options, secret }, schema);

const server = createServer((request, response) => {
  void answer(database, request).then(([status, body]) =>
    response
      .writeHead(status, { "content-type": "application/json" })
      .end(`${JSON.stringify(body)}\n`),
  );
});
server.listen(Number(values.port ?? 7500 + id), "127.0.0.1", () => {
  const address = server.address();
  const port = address instanceof Object ? address.port : 0;
  console.log(`Node ${id} is process ${process.pid}, and listens at http://127.0.0.1:${port}.`);
});

/** Stops taking requests, and then closes the replica, which hands over if it leads. */
async function stop(): Promise<void> {
  server.close();
  await database.close();
  setImmediate(() => server.closeAllConnections());
}

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void stop());
database.replica.subscribe((event) => {
  if (event.kind === "leader-changed" && event.leader === id) console.log(`Node ${id} leads.`);
  if (event.kind === "snapshot-restored") console.log(`Node ${id} has copied the database.`);
  if (event.kind === "failed") process.exitCode = 1;
  if (event.kind === "failed" || event.kind === "removed") void stop();
});
