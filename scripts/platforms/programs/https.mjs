// The HTTP interface knows clients by their certificates, cuts off those that never finish a request, and
// takes a new certificate of its own while it runs.
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { connect } from "node:tls";
import { openStore } from "quorate";
import { createHttpServer } from "quorate/server";
import { freePorts } from "quorate/testing";
import { Authority } from "./certificates.mjs";

const [authority, other] = [await Authority.create(), await Authority.create("other")];
const { ca } = authority;
const dataDir = mkdtempSync("data-");
const [cert, key] = [{ file: `${dataDir}.pem` }, { file: `${dataDir}.key` }];
async function certify(name) {
  const issued = await authority.issue(name);
  writeFileSync(cert.file, issued.cert);
  writeFileSync(key.file, issued.key);
}

await certify("old");
const cluster = { 1: `127.0.0.1:${(await freePorts(1))[0]}` };
const options = { id: 1, cluster, dataDir, segmentBytes: 65_536 };
const store = await openStore(options);
const { replica } = store;
let onChange;
const reloaded = new Promise((resolve) => {
  onChange = ({ kind }) => kind === "reloaded" && resolve();
});
const patient = createHttpServer(replica, {
  tls: { ca, cert, key, onChange, checkMs: 50 },
  headTimeoutMs: 60_000,
  requestTimeoutMs: 60_000,
});
const hasty = createHttpServer(replica, { tls: { ca, cert, key }, headTimeoutMs: 300 });
const host = "127.0.0.1";
const [port, hastyPort] = [await patient.listen(host, 0), await hasty.listen(host, 0)];

async function ask(client) {
  const request = get({ host, port, path: "/v1/status", ca, agent: false, ...client });
  const [response] = await once(request, "response");
  const { CN: name } = response.socket.getPeerCertificate().subject;
  await once(response.resume(), "end");
  return `${response.statusCode} ${name}`;
}

const client = await authority.issue("client");
const answers = [await ask(client), await ask({}), await ask(await other.issue("client"))];
await certify("new");
await reloaded;
answers.push(await ask(client));

const slow = connect({ host, port: hastyPort, ca, ...client }).on("error", () => {});
slow.resume().write("GET /");
await new Promise((resolve) => void slow.on("close", resolve));
console.log(`${answers.join(", ")}, cut off`);
await Promise.all([patient.close(), hasty.close()]);
await store.close();
