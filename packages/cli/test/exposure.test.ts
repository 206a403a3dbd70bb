// No function opens an unprotected port to other machines, unless it is told to.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { newSecret, startBareHost, startMember } from "@quorate/node";
import { createHttpServer, type HttpServerOptions } from "@quorate/server";
import { createEtcdServer, type EtcdServerOptions } from "@quorate/etcd";
import { describe, expect, onTestFinished, test } from "vitest";
import { openStore } from "../../app/src/open-store.ts";
import { Authority } from "../../node/test/certificates.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { smallBuffers } from "../../node/test/small-buffers.ts";

/** No machine has this address, so a function that does not refuse it fails to listen, and opens nothing. */
const host = "203.0.113.1";
const triedToListen = /this machine has no such address|EADDRNOTAVAIL/;

function refusalWith(protection: string): object {
  const parts = [
    protection,
    "needs insecure: true to upgrade node by node",
    "all members together",
  ];
  const message: unknown = expect.stringMatching(new RegExp(parts.join(".*")));
  return { code: "invalid_options", message };
}

async function certificates() {
  const authority = await Authority.create();
  return { ca: authority.ca, ...(await authority.issue("1", { uris: ["quorate://default/1"] })) };
}

const stateMachine = { apply: () => [], query() {} };

describe.for([
  ["startReplica", startMember, { stateMachine, ...smallBuffers }],
  ["a witness", startMember, { witness: true, join: true, ...smallBuffers }],
  ["openStore", openStore, smallBuffers],
  ["openStore with a thread", openStore, { thread: true, ...smallBuffers }],
  ["startHost", startBareHost, {}],
] as const)("%s", ([, open, own]) => {
  const start = async (options: object): Promise<{ close(): Promise<void> }> => {
    const place = { id: 1, cluster: { 1: `${host}:7001` }, dataDir: await temporaryDirectory() };
    return open({ ...own, ...place, onError() {}, ...options } as never);
  };

  test("refuses an unprotected port for peers, before it makes a directory", async () => {
    const dataDir = join(await temporaryDirectory(), "data");
    const elsewhere = { cluster: { 1: "127.0.0.1:7001" }, listen: `${host}:7001` };
    for (const options of [{}, { insecure: false }, elsewhere]) {
      await expect(start({ dataDir, ...options })).rejects.toMatchObject(
        refusalWith("add secret: "),
      );
    }
    await expect(start({ dataDir, insecure: "false" })).rejects.toThrow("insecure must be");
    await expect(start({ dataDir, secret: "guessable" })).rejects.toThrow("too easy to guess");
    expect(existsSync(dataDir)).toBe(false);
  });

  test("listens with a secret, certificates or insecure, and on loopback without them", async () => {
    const allowed = [{ secret: newSecret() }, { tls: await certificates() }, { insecure: true }];
    for (const options of allowed) await expect(start(options)).rejects.toThrow(triedToListen);
    await (await start({ listen: "127.0.0.1:0" })).close();
  });
});

test("the HTTP server listens for other machines only with tokens, client certificates or insecure", async () => {
  await using store = await openStore({ inMemory: true, ...smallBuffers });
  const listen = async (options: HttpServerOptions): Promise<number> => {
    const server = createHttpServer(store.replica, options);
    onTestFinished(() => server.close());
    return server.listen(host, 0);
  };
  const tls = await certificates();
  for (const options of [{}, { tls: { ...tls, ca: undefined } }]) {
    await expect(listen(options)).rejects.toMatchObject(refusalWith("add tokenFile: "));
  }
  await expect(listen({ insecure: "false" as never })).rejects.toThrow("insecure must be");
  const tokenFile = await (await SecretFiles.create()).write("tokens", newSecret());
  for (const options of [{ tokenFile }, { tls }, { insecure: true }]) {
    await expect(listen(options)).rejects.toThrow(triedToListen);
  }
});

test("etcd's API is served to other machines only with client certificates or insecure", async () => {
  await using store = await openStore({ inMemory: true, ...smallBuffers });
  const serve = (options: Omit<EtcdServerOptions, "store">) =>
    createEtcdServer({ store, ...options });
  const [plain, secure, tls] = [`${host}:0`, `https://${host}:0`, await certificates()];
  for (const options of [
    { listen: plain },
    { listen: ["https://127.0.0.1:0", `http://${plain}`], tls },
    { listen: secure, tls: { ...tls, ca: undefined } },
  ]) {
    await expect(serve(options)).rejects.toMatchObject(refusalWith("add tls: "));
  }
  await expect(serve({ listen: plain, insecure: "0" as never })).rejects.toThrow(
    "insecure must be",
  );
  for (const options of [
    { listen: secure, tls },
    { listen: plain, insecure: true },
    { listen: "127.0.0.1:0", listenMetrics: [plain] },
  ]) {
    await expect(serve(options)).rejects.toThrow(triedToListen);
  }
});
