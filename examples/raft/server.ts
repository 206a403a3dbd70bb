// One node of the service. Clients and peers use the same port.
import { mkdirSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { parseArgs } from "node:util";
import { RaftError } from "quorate";
import { Driver } from "./driver.ts";
import { SqliteStorage } from "./storage.ts";
import { encodeCommand, Texts } from "./texts.ts";
import { acceptPeers, Transport } from "./transport.ts";

const { values } = parseArgs({
  options: {
    id: { type: "string" },
    cluster: { type: "string", default: "127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403" },
    data: { type: "string", default: "data" },
    "snapshot-every": { type: "string", default: "1000" },
  },
});
const id = Number(values.id);
const addresses = new Map(values.cluster.split(",").map((each, place) => [place + 1, each]));
const snapshotEvery = Number(values["snapshot-every"]);
const address = addresses.get(id);
if (![...addresses.values()].every((each) => /^.+:\d+$/.test(each))) {
  throw new Error("--cluster must be a list of HOST:PORT, separated by commas");
}
if (address === undefined) throw new Error(`--cluster has no address for --id ${id}`);
if (!(snapshotEvery >= 1)) throw new Error("--snapshot-every must be at least 1");

process.umask(0o077); // Other users of the machine must not read the files that SQLite creates.
mkdirSync(values.data, { recursive: true });
const texts = new Texts();
const driver = new Driver({
  id,
  voters: [...addresses.keys()],
  storage: new SqliteStorage(join(values.data, `node-${id}.db`)),
  transport: new Transport(addresses),
  machine: texts,
  snapshotEvery,
});

type Answer = readonly [status: number, body: string, headers?: Record<string, string>];

async function answer(request: IncomingMessage): Promise<Answer> {
  const { method, url: key = "/", headers } = request;
  if (headers.origin !== undefined) return [403, "Web pages may not call this service."];
  if (method === "GET") {
    await driver.catchUp();
    const value = texts.get(key);
    return value === undefined ? [404, "There is no such key."] : [200, value];
  }
  if (method !== "PUT" && method !== "POST") return [405, "Use GET, PUT or POST."];
  if (!(Number(headers["content-length"]) <= 65_536)) {
    return [400, "Send a body with a Content-Length of at most 64 KiB."];
  }
  const command = encodeCommand(method === "PUT" ? "put" : "append", key, await text(request));
  return [200, String(await driver.propose(command))];
}

function answerToError(error: unknown, path = "/"): Answer {
  if (!(error instanceof RaftError)) return [500, String(error)];
  if (error.outcome === "unknown") return [504, error.message];
  const leader = addresses.get(error.leader);
  if (leader === undefined || error.leader === id) return [503, error.message];
  return [307, error.message, { location: `http://${leader}${path}` }];
}

const server = createServer((request, response) => {
  void answer(request)
    .catch((error: unknown) => answerToError(error, request.url))
    .then(([status, body, headers]) =>
      response
        .writeHead(status, { "content-type": "text/plain; charset=utf-8", ...headers })
        .end(`${body}\n`),
    );
});
acceptPeers(server, (message) => driver.receive(message));
const { hostname, port, origin } = new URL(`http://${address}`);
server.listen(Number(port), hostname, () => {
  console.log(`Node ${id} is process ${process.pid}, and listens at ${origin}.`);
});
