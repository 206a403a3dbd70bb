// One host of the ledger. Clients use its HTTP port, and the other hosts use its address in --cluster.
import { createServer, type IncomingMessage } from "node:http";
import { parseArgs } from "node:util";
import { startHost } from "quorate";
import { ledger } from "./ledger.ts";

const { values } = parseArgs({
  options: {
    id: { type: "string" },
    cluster: { type: "string", default: "1=127.0.0.1:7601,2=127.0.0.1:7602,3=127.0.0.1:7603" },
    join: { type: "boolean", default: false },
    port: { type: "string" },
  },
});
const id = Number(values.id);
const pairs = values.cluster.split(",").map((pair) => pair.split("="));
const host = await startHost({
  id,
  cluster: new Map(pairs.map(([other, address = ""]) => [Number(other), address])),
  dataDir: `data/${id}`,
  join: values.join,
  secret: process.env["QUORATE_SECRET"],
  groups: () => ({ stateMachine: ledger }),
});

const token = process.env["TOKEN"] ?? "";
const access = ({ headers }: IncomingMessage) =>
  token !== "" && headers.authorization === `Bearer ${token}` && "admin";
// The one caller of this example is the administrator of all tenants.
const handler = ledger.handler(host, { access, allowsGroup: (identity) => identity === "admin" });

const server = createServer((request, response) => {
  // The handler serves the tenants that exist, and this route signs one up.
  const [, tenant] = /^\/tenants\/([\w-]{1,60})$/.exec(request.url ?? "") ?? [];
  if (request.method !== "PUT" || tenant === undefined) return void handler(request, response);
  if (!access(request)) return void response.writeHead(403).end();
  host.replica(tenant, { create: true }).then(
    () => response.end(),
    (error: unknown) => response.writeHead(503).end(`${String(error)}\n`),
  );
});
const port = Number(values.port ?? 7500 + id);
server.listen(port, "127.0.0.1", () =>
  console.log(`Host ${id} listens at http://127.0.0.1:${port}.`),
);

for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, () => server.close(() => void host.close()));
}
