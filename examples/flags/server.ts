// One member of the service. Clients use its HTTP port, and the other members use its address in --cluster.
import { createServer, type IncomingMessage } from "node:http";
import { parseArgs } from "node:util";
import { startReplica } from "quorate";
import { flags } from "./flags.ts";

const { values } = parseArgs({
  options: {
    id: { type: "string" },
    cluster: { type: "string", default: "127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403" },
    port: { type: "string" },
    origin: { type: "string", multiple: true },
  },
});
const id = Number(values.id);
const cluster = new Map(values.cluster.split(",").map((address, at) => [at + 1, address]));
const replica = await startReplica({ id, cluster, dataDir: `data/${id}`, stateMachine: flags });

const adminToken = process.env["ADMIN_TOKEN"] ?? "";
const handler = flags.handler(replica, {
  // Everybody may read the flags, and only an administrator may change them.
  access({ headers }: IncomingMessage, { kind }) {
    if (kind === "query") return "reader";
    return adminToken !== "" && headers.authorization === `Bearer ${adminToken}` && "admin";
  },
  origins: values.origin,
});

const port = Number(values.port ?? 7410 + id);
const server = createServer((request, response) => void handler(request, response));
server.listen(port, "127.0.0.1", () =>
  console.log(`Node ${id} listens at http://127.0.0.1:${port}.`),
);

for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, () => server.close(() => void replica.close()));
}
