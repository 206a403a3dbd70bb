// Real processes that are configured by the variables of docs/reference/configuration.md.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePorts } from "@quorate/node";
import { afterAll, beforeAll, describe, test } from "vitest";
import { ProcessGroup, type Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { hashedPassword } from "../../etcd/test/hashed-password.ts";
import { Authority, type Certified } from "../../node/test/certificates.ts";
import { until } from "../../node/test/until.ts";

type Variables = Readonly<Record<string, string | undefined>>;

const application = fileURLToPath(new URL("variables-child.mjs", import.meta.url));
const command = fileURLToPath(new URL("../../../bin/quorate.js", import.meta.url));
const [token, readToken] = ["a-token-that-may-write", "a-token-that-only-reads"];
const patiently = ["--timeout-ms", "60000"];
const clients = [
  [application, "put"],
  [command, "put", "greeting", "hello", ...patiently],
];
const hasJoined = /"learners":\[2\]/;
const peerTls = peerTlsOf("");

function peerTlsOf(prefix: string): Variables {
  return {
    QUORATE_CLUSTER_ID: "shop",
    QUORATE_PEER_TLS_CA: `${prefix}ca.pem`,
    QUORATE_PEER_TLS_CERT: `${prefix}node-{id}.pem`,
    QUORATE_PEER_TLS_KEY: `${prefix}node-{id}.key`,
  };
}

/** Where the processes run, and find their files. */
let directory = "";
let dataCount = 0;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorate-variables-"));
  const write = (name: string, text: string | Buffer) => writeFile(join(directory, name), text);
  const writePair = async (name: string, { cert, key }: Certified): Promise<void> => {
    await write(`${name}.pem`, cert);
    await write(`${name}.key`, key);
  };
  for (const prefix of ["", "other-"]) {
    const authority = await Authority.create(`${prefix}authority`);
    await write(`${prefix}ca.pem`, authority.ca);
    await writePair(`${prefix}client`, await authority.issue("a client"));
    for (const id of [1, 2, 3, 4]) {
      await writePair(`${prefix}node-${id}`, await authority.node(id, { clusterId: "shop" }));
    }
  }
  await write("tokens", `# of the shop\n${readToken} read-only\n${token}\n`);
  await write("other-tokens", "a-token-of-somebody-else\n");
  for (const name of ["ca.pem", "client.pem", "client.key", "tokens"]) {
    const text = await readFile(join(directory, name), "utf8");
    await write(`utf16-${name}`, Buffer.from(`\uFEFF${text.replaceAll("\n", "\r\n")}`, "utf16le"));
  }
});

afterAll(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }));

/** Starts a process that has no other variables of Quorate than `variables`. */
function start(args: readonly string[], variables: Variables, processes: ProcessGroup): Subprocess {
  return processes.node(args, {
    cwd: directory,
    inherits: (name) => !name.startsWith("QUORATE_"),
    env: { NODE_ENV: "test", ...variables },
    input: "open",
  });
}

/** Runs a process to its end: its status, and its lines but for those that a slow server causes. */
async function run(args: readonly string[], variables: Variables, processes: ProcessGroup) {
  const started = start(args, variables, processes);
  const { status } = await started.exited;
  return {
    status,
    lines: linesOf(started).filter(
      (line) => !/trying again for|keep trying\. See |^It may or may not/.test(line),
    ),
  };
}

function linesOf({ output }: Subprocess): string[] {
  return output.split("\n").slice(0, -1);
}

/** Waits for the first line of `started` that matches. */
async function lineOf(started: Subprocess, pattern: RegExp): Promise<string> {
  const found = (): string | undefined => linesOf(started).find((line) => pattern.test(line));
  await until(`a line like ${pattern}`, () => found() !== undefined).catch((cause: unknown) => {
    throw new Error(`it has said: ${started.output}`, { cause });
  });
  return found() ?? "";
}

async function addresses(count: number): Promise<string[]> {
  return (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
}

function newDataDir(): string {
  return `data-${++dataCount}`;
}

/** Starts `quorate serve`, whose own certificates and tokens have no variables. */
async function serve(
  id: number,
  flags: readonly string[],
  variables: Variables,
  processes: ProcessGroup,
) {
  const [own, http] = await addresses(2);
  const place = ["--id", `${id}`, "--cluster", `${id}=${own}`, "--http", `${http}`];
  const data = ["--data-dir", newDataDir(), "--segment-bytes", "65536", "--reserve-bytes", "0"];
  return {
    http,
    started: start(
      [command, "serve", ...place, ...data, "--log-format", "json", ...flags],
      variables,
      processes,
    ),
  };
}

function httpsFlags(id: number): string[] {
  return ["--tls-cert", `node-${id}.pem`, "--tls-key", `node-${id}.key`];
}

describe.concurrent("members", () => {
  test("with certificates and tokens run a job, and replace one that has lost its folder", async ({
    expect,
    onTestFailed,
    onTestFinished,
  }) => {
    const processes = testProcesses({ onTestFailed, onTestFinished });
    const [one, two, three, http = ""] = await addresses(4);
    const shared = { ...peerTls, QUORATE_DATA_DIR: newDataDir(), QUORATE_TOKEN_FILE: "tokens" };
    const before = { ...shared, QUORATE_CLUSTER: `${one},${two},${three}` };
    const after = { ...shared, QUORATE_CLUSTER: `${one},4=${two},${three}`, QUORATE_JOIN: "4" };
    const member = (variables: Variables) => start([application, "job"], variables, processes);
    const first = member({ ...before, QUORATE_ID: "1", QUORATE_HTTP: http });
    const second = member({ ...before, QUORATE_ID: "2", QUORATE_LISTEN: two });
    const third = member({ ...before, QUORATE_ID: "3" });
    const greeting = await lineOf(first, /^greeting \d/);
    for (const each of [second, third]) expect(await lineOf(each, /^greeting/)).toBe(greeting);

    await second.kill();
    await rm(join(directory, shared.QUORATE_DATA_DIR, "2"), { recursive: true });
    const wiped = member({ ...before, QUORATE_ID: "2" });
    expect(await lineOf(wiped, /wrong_identity/)).toContain("a new id belongs in QUORATE_JOIN");
    await wiped.kill();

    // It has no id: the folders of the others are taken.
    const fourth = member(after);
    const replace = [command, "member", "replace", "2", "4", `${two}`, ...patiently];
    const operator = { QUORATE_ENDPOINTS: `http://${http}` };
    const refused = await run(replace, { ...operator, QUORATE_TOKEN: readToken }, processes);
    expect(refused.lines).toEqual(["quorate: forbidden: the token allows reading only"]);
    const replaced = await run(replace, { ...operator, QUORATE_TOKEN_FILE: "tokens" }, processes);
    expect(replaced).toMatchObject({ status: 0 });
    expect(await lineOf(fourth, /^greeting/)).toBe(greeting);

    // The variables stay as they are, for every instance; and the new member counts for a majority.
    await Promise.all([first, third, fourth].map((each) => each.kill()));
    const again = ["3", "4"].map((id) => member({ ...after, QUORATE_ID: id }));
    for (const each of again) expect(await lineOf(each, /^greeting/)).toBe(greeting);
    await until("the job runs", () => again.some((each) => linesOf(each).includes("ran")));
  });

  test.for([
    [{ QUORATE_PEER_TLS_CA: "missing.pem" }, /cannot read missing.pem: ENOENT/],
    [{ QUORATE_PEER_TLS_CERT: "tokens" }, /tokens holds no certificate in PEM$/],
    [
      { QUORATE_PEER_TLS_KEY: "node-2.key" },
      /certificate of CN=node 1 cannot be used with this key/,
    ],
    [{ QUORATE_PEER_TLS_KEY: undefined }, /QUORATE_PEER_TLS_KEY must be set together$/],
    [{ QUORATE_CLUSTER_ID: undefined }, /must name quorate:..default.1 .* names quorate:..shop.1$/],
    [{ QUORATE_TOKEN_FILE: "missing" }, /QUORATE_HTTP, [\d.:]+: cannot read missing: ENOENT/],
    [{ QUORATE_HTTP: "0.0.0.0:0", QUORATE_INSECURE: "0" }, /set QUORATE_TOKEN_FILE\. On a/],
    // No machine has this address.
    [{ QUORATE_HTTP: "203.0.113.1:0", QUORATE_INSECURE: "1" }, /EADDRNOTAVAIL/],
    [{ QUORATE_JOIN: "2" }, /QUORATE_JOIN must list the ids in QUORATE_CLUSTER/],
  ] as const)("one with %o says why it cannot start", async ([wrong, reason], context) => {
    const [own, http] = await addresses(2);
    const right = { QUORATE_CLUSTER: own, QUORATE_HTTP: http, QUORATE_DATA_DIR: newDataDir() };
    const variables = { ...peerTls, ...right, ...wrong };
    const started = start([application, "job"], variables, testProcesses(context));
    await lineOf(started, /invalid_options/);
    // What is thrown has no pointer to the manual, and what is printed as a warning has this one.
    const pointer = /\. See \S+troubleshooting\.md#the-process-fails-at-startup$/;
    const lines = linesOf(started).map((line) => line.replace(pointer, ""));
    context.expect(lines).toEqual([context.expect.stringMatching(reason)]);
  });

  test.for([
    ["another authority", peerTlsOf("other-"), /the certificate is not trusted/],
    ["no certificates", {}, /this node uses TLS, but the other|does not accept TLS/],
  ] as const)("one with %s is refused, and both say why", async ([, wrong, reason], context) => {
    const cluster = (await addresses(2)).join();
    const shared = { QUORATE_CLUSTER: cluster, QUORATE_DATA_DIR: newDataDir() };
    const both = [peerTls, wrong].map((own, at) => {
      const variables = { ...shared, ...own, QUORATE_CLUSTER_ID: "shop", QUORATE_ID: `${at + 1}` };
      return start([application, "job"], variables, testProcesses(context));
    });
    for (const each of both) {
      context
        .expect(await lineOf(each, reason))
        .toMatch(/^quorate: unauthenticated: .*\. Check the/);
    }
  });
});

describe.concurrent("clients of a server that demands a certificate and a token", () => {
  const right: Record<string, string> = {
    QUORATE_CA: "ca.pem",
    QUORATE_CERT: "client.pem",
    QUORATE_KEY: "client.key",
    QUORATE_TOKEN: token,
  };
  const shared = new ProcessGroup();

  beforeAll(async () => {
    const flags = [...httpsFlags(1), "--tls-ca", "ca.pem", "--token-file", "tokens"];
    const { started, http } = await serve(1, flags, {}, shared);
    await lineOf(started, /node 1 leads/);
    right["QUORATE_ENDPOINTS"] = `https://${http}`;
  });

  afterAll(() => shared.close());

  test.for([
    {},
    {
      QUORATE_CA: "utf16-ca.pem",
      QUORATE_CERT: "utf16-client.pem",
      QUORATE_KEY: "utf16-client.key",
      QUORATE_TOKEN_FILE: "utf16-tokens",
      QUORATE_TOKEN: "the-file-counts-and-not-this",
    },
  ])("are served with %o", async (more, context) => {
    const { expect } = context;
    const processes = testProcesses(context);
    for (const client of clients) {
      expect(await run(client, { ...right, ...more }, processes)).toMatchObject({ status: 0 });
    }
  });

  test.for([
    [{ QUORATE_CA: "missing.pem" }, /cannot read (QUORATE_CA|missing.pem): ENOENT.*missing.pem/],
    [{ QUORATE_CERT: "tokens" }, /(QUORATE_CERT, tokens,|quorate: tokens) holds no certificate/],
    [
      { QUORATE_CERT: "other-client.pem", QUORATE_KEY: "other-client.key" },
      /certificate is needed: this node does not accept the one that was presented/,
    ],
    [{ QUORATE_CERT: undefined, QUORATE_KEY: undefined }, /needed: none was presented$/],
    [{ QUORATE_KEY: undefined }, /QUORATE_KEY.* together$/],
    [{ QUORATE_KEY: "node-1.key" }, /the certificate cannot be used with its key/],
    [{ QUORATE_TOKEN: undefined }, /unauthenticated: a bearer token is needed$/],
    [{ QUORATE_TOKEN: readToken }, /the token allows reading only$/],
    [{ QUORATE_TOKEN_FILE: "other-tokens" }, /unauthenticated: unknown token$/],
    [{ QUORATE_TOKEN_FILE: "client.key" }, /line 1 of client.key is not a token/],
  ] as const)("with %o end, and say why", async ([wrong, reason], context) => {
    const { expect } = context;
    const processes = testProcesses(context);
    for (const client of clients) {
      const { status, lines } = await run(client, { ...right, ...wrong }, processes);
      expect(lines).toEqual([expect.stringMatching(reason)]);
      expect(status).toBeGreaterThan(0);
    }
  });

  test("that trust another authority say so while they try", async (context) => {
    const processes = testProcesses(context);
    const variables = { ...right, QUORATE_CA: "other-ca.pem" };
    const started = clients.map((client) => start(client, variables, processes));
    for (const each of started) await lineOf(each, /certificate is not from a trusted authority/);
  });

  test("may be a node that joins", async (context) => {
    const processes = testProcesses(context);
    const flags = ["--learner", "--join", `${right["QUORATE_ENDPOINTS"]}`, ...httpsFlags(2)];
    const variables = { QUORATE_CA: "ca.pem", QUORATE_TOKEN: token };
    const { started } = await serve(2, flags, variables, processes);
    await lineOf(started, hasJoined);
  });
});

test("clients, and a node that joins, log in", async (context) => {
  const { expect } = context;
  const processes = testProcesses(context);
  const [etcd] = await addresses(1);
  const flags = ["--etcd", `${etcd}`];
  const { started, http } = await serve(1, flags, {}, processes);
  // A node may lead before it listens for clients of etcd, and `fetch` does not try again.
  await lineOf(started, /ready to serve client requests/);
  const endpoints = `http://${http}`;
  const [, put = []] = clients;
  await run(put, { QUORATE_ENDPOINTS: endpoints }, processes);
  for (const [path, body] of [
    ["user/add", { name: "root", hashedPassword }],
    ["user/grant", { user: "root", role: "root" }],
    ["enable", {}],
  ] as const) {
    const request = { method: "POST", body: JSON.stringify(body) };
    const response = await fetch(`http://${etcd}/v3/auth/${path}`, request);
    expect(response.status, `${path}: ${await response.text()}`).toBe(200);
  }
  const right = { QUORATE_ENDPOINTS: endpoints, QUORATE_USER: "root", QUORATE_PASSWORD: "secret" };
  for (const client of clients) {
    expect(await run(client, right, processes)).toMatchObject({ status: 0 });
    for (const [password, reason] of [
      ["wrong", /unauthenticated: .*password/],
      [undefined, /needs .*QUORATE_PASSWORD$/],
    ] as const) {
      const { lines } = await run(client, { ...right, QUORATE_PASSWORD: password }, processes);
      expect(lines).toEqual([expect.stringMatching(reason)]);
    }
  }
  const joining = await serve(2, ["--learner", "--join", endpoints], right, processes);
  await lineOf(joining.started, hasJoined);
});
