// Replicas and stores take large commands inside an application that is busy with I/O of its own. They share
// the runtime's buffers with it, and neither side may lose a byte.
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { subscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { createReadStream, createWriteStream, mkdtempSync } from "node:fs";
import http from "node:http";
import net from "node:net";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import tls from "node:tls";
import { createGunzip, createGzip } from "node:zlib";
import { openStore, startReplica } from "quorate";
import { freePorts } from "quorate/testing";
import { Authority } from "./certificates.mjs";

const host = "127.0.0.1";
/** A frame may be a small part of a socket's chunk, most of one, or longer than several. */
const samples = [100, 5000, 40_000, 50_000, 65_000, 120_000, 300_000].map((n) => randomBytes(n));
const digestOf = (bytes) => createHash("sha256").update(bytes).digest("hex");
const digests = samples.map(digestOf);
/** So many rounds write more than a log keeps in memory, so that buffers are freed. */
const roundCount = 10 * samples.length;

/** Starts three members. Their ticks are long, since a change of leader would leave the outcome of a write unknown. */
async function startThree(start) {
  const cluster = new Map((await freePorts(3)).map((port, at) => [at + 1, `${host}:${port}`]));
  const options = { cluster, callTimeoutMs: 120_000, tickMs: 1000 };
  const ids = [...cluster.keys()];
  return await Promise.all(
    ids.map((id) => start({ id, dataDir: mkdtempSync("data-"), ...options })),
  );
}

/** Its state is the digest of the latest command. */
function newMachine(keepsCommands) {
  let latest;
  const apply = ({ data }) => {
    latest = digestOf(data);
    return new Uint8Array();
  };
  return { keepsCommands, apply: (entries) => entries.map(apply), query: () => latest };
}

async function listen(server) {
  await once(server.listen(0, host), "listening");
  return server.address().port;
}

/** Returns a function that sends bytes over `socket`, and keeps the chunks of their echo until it is whole. */
function echoOver(socket) {
  const incoming = socket[Symbol.asyncIterator]();
  return async (bytes) => {
    socket.write(bytes);
    const chunks = [];
    for (let left = bytes.length; left > 0; left -= chunks.at(-1).length) {
      chunks.push((await incoming.next()).value);
    }
    return Buffer.concat(chunks);
  };
}

// Whether a detached chunk harms another socket depends on the order of their reads, so the chunks are checked too.
const received = [];
subscribe("net.server.socket", ({ socket }) => {
  if (socket.localPort === httpPort) return;
  socket.prependListener("data", (chunk) => received.push(chunk));
});

const authority = await Authority.create();
const echo = (socket) => socket.pipe(socket);
const tlsPort = await listen(tls.createServer(await authority.issue("database"), echo));
const tcpPort = await listen(net.createServer(echo));
const httpPort = await listen(
  http.createServer({ keepAliveTimeout: 0 }, (request, response) => request.pipe(response)),
);
const file = `${mkdtempSync("files-")}/upload`;

const [replicas, stores] = await Promise.all([
  startThree((options) => startReplica({ ...options, stateMachine: newMachine(options.id === 3) })),
  startThree((options) => openStore({ ...options, thread: options.id === 3 })),
]);

// Each of these takes bytes on a round trip, and returns what has come back.
const ofQuorate = {
  async replicas(bytes, round) {
    await replicas[round % 3].propose(bytes);
    for (const replica of replicas) assert.equal((await replica.read()).answer, digestOf(bytes));
    return bytes;
  },
  async stores(bytes, round) {
    await stores[round % 3].put("key", bytes.toString("base64"));
    return Buffer.from((await stores[(round + 1) % 3].get("key")).value, "base64");
  },
};
const ofApplication = {
  TLS: echoOver(tls.connect({ host, port: tlsPort, ca: authority.ca })),
  TCP: echoOver(net.connect({ host, port: tcpPort })),
  async fetch(body) {
    const response = await fetch(`http://${host}:${httpPort}`, { method: "POST", body });
    return new Uint8Array(await response.arrayBuffer());
  },
  zlib: (bytes) => buffer(Readable.from([bytes]).pipe(createGzip()).pipe(createGunzip())),
  async files(bytes) {
    await pipeline(Readable.from([bytes]), createWriteStream(file));
    return await buffer(createReadStream(file));
  },
};

const trips = Object.entries({ ...ofQuorate, ...ofApplication });
const unfinished = new Set(trips.map(([name]) => name));
await Promise.all(
  trips.map(async ([name, trip]) => {
    for (let round = 0; unfinished.size > 0; round++) {
      const at = round % samples.length;
      assert.equal(digestOf(await trip(samples[at], round)), digests[at], name);
      if (round === roundCount) unfinished.delete(name);
      if (name in ofApplication) await sleep(20);
    }
  }),
);
await Promise.all([...replicas, ...stores].map((member) => member.close()));
assert.equal(received.filter(({ length }) => length === 0).length, 0, "chunks were detached");
console.log(`intact: ${trips.map(([name]) => name).join(", ")}`);
// oxlint-disable-next-line unicorn/no-process-exit -- the application's servers and connections are still open
process.exit(0);
