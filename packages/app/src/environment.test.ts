import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import type { TLSSocket } from "node:tls";
import { Client } from "@quorate/client";
import { newSecret } from "@quorate/node";
import { expect, onTestFinished, test } from "vitest";
import { Authority } from "../../node/test/certificates.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { contentOf, type FormingHooks, planOf, type StorePlan } from "./environment.ts";

function plan(line: string, hostname = "app-1", hooks: FormingHooks = {}): StorePlan {
  const pairs = [...line.matchAll(/(\w+)=(\S*)/g)].map(
    ([, name, value]) => [`QUORATE_${name}`, value] as const,
  );
  return planOf(
    { variables: Object.fromEntries(pairs), hostname, addresses: ["192.0.2.3"] },
    hooks,
  );
}

test.for([
  ["CLUSTER=127.0.0.1:1,localhost:2,[::1]:3", [1, 2, 3]],
  ["CLUSTER=127.0.0.1:1,127.0.0.1:2 ID=2", [2]],
  ["CLUSTER=app-0.peers:1,app-1.peers:1,app-10.peers:1 INSECURE=1", [2]],
  ["CLUSTER=app-0:1,4=APP-1:1,app-2:1 INSECURE=1", [4]],
  ["CLUSTER=192.0.2.1:1,192.0.2.2:1,192.0.2.3:1 INSECURE=1", [3]],
  ["CLUSTER=192.0.2.1:1,192.0.2.2:1,192.0.2.3:1 INSECURE=true", [3]],
] as const)("with %s, a process on app-1 may be %j", ([line, ids]) => {
  expect(plan(line)).toMatchObject({ candidates: ids.map((id) => ({ options: { id } })) });
});

test("a client follows its files, and keeps the last good contents", async () => {
  const files = await SecretFiles.create();
  const authority = await Authority.create();
  const own = await files.writeCertified("own", await authority.issue("first"));
  const tokens = await files.write("tokens", "a".repeat(16));
  const seen: string[] = [];
  const tls = { ...(await authority.issue("server")), ca: authority.ca, requestCert: true };
  const server = createServer(tls, ({ headers, socket }, response) => {
    const { subject } = (socket as TLSSocket).getPeerCertificate();
    seen.push(`${String(subject.CN)} ${headers.authorization?.at(-1)}`);
    response.end();
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  const endpoint = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const ca = await files.write("ca", authority.ca);
  const planned = plan(
    `ENDPOINTS=${endpoint} CA=${ca} CERT=${own.cert} KEY=${own.key} TOKEN_FILE=${tokens}`,
  );
  const client = new Client("client" in planned ? planned.client : expect.unreachable());
  onTestFinished(() => client.close());
  await client.readyEndpoint();
  await files.writeCertified("own", await authority.issue("second"));
  await files.write("tokens", "b".repeat(17));
  await client.readyEndpoint();
  await files.write("tokens", "oops");
  await client.readyEndpoint();
  expect(seen).toEqual(["first a", "second b", "second b"]);
});

test("a member finds its own certificate, and whether it joins", () => {
  const line =
    "CLUSTER=a:1,4=b:1 JOIN=4 PEER_TLS_CA=ca PEER_TLS_CERT={id}.pem PEER_TLS_KEY={id}.key";
  expect(plan(line, "b.example")).toMatchObject({
    candidates: [{ options: { join: true, tls: { cert: { file: "4.pem" } } } }],
  });
});

test("a member takes a secret from a variable or a file, and passes on that it may be insecure", async () => {
  const secret = newSecret();
  const file = await (await SecretFiles.create()).write("secret", secret);
  for (const setting of [`SECRET=${secret}`, `SECRET_FILE=${file}`]) {
    expect(plan(`CLUSTER=app-1:1 ${setting}`)).toMatchObject({
      candidates: [{ options: { secret: [secret], insecure: false } }],
    });
  }
  expect(plan("CLUSTER=app-1:1 INSECURE=1")).toMatchObject({
    candidates: [{ options: { insecure: true } }],
  });
});

test("a member can keep the way back to an earlier version open", () => {
  expect(plan("CLUSTER=localhost:1 FORMAT_MAX=2")).toMatchObject({
    candidates: [{ options: { formatMax: 2 } }],
  });
});

test("variables take precedence over what a program says of its instance", () => {
  const hooks = { discover: () => [], mayFound: () => true };
  const planned = (line: string): StorePlan => plan(line, "app-1", hooks);
  expect(planned("")).toMatchObject({ instance: { options: hooks } });
  expect(planned("DISCOVER=local MAY_FOUND=0")).toMatchObject({
    instance: { options: { discover: "local", mayFound: false } },
  });
  expect(planned("ENDPOINTS=http://localhost:1")).toHaveProperty("client");
});

test.for([
  ["IGNORE=127.0.0.2:1,127.0.0.3:1", { ignore: "127.0.0.2:1,127.0.0.3:1" }],
  ["ON_LOSS=auto", { onLoss: "auto" }],
  ["ON_LOSS=stop", { onLoss: "stop" }],
  ["CLUSTER_ID=default", { clusterId: "default" }],
] as const)("an instance with %s has the options %j", ([line, options]) => {
  expect(plan(`DISCOVER=a:1 ${line}`)).toMatchObject({ instance: { options } });
});

test("an instance gets no cluster id unless one is set, since that would replace its names", () => {
  expect(plan("DISCOVER=a:1")).not.toHaveProperty("instance.options.clusterId");
});

test.for([
  ["", true],
  ["DISCOVER=local", false],
  ["DATA_DIR=data", false],
  ["DATA_DIR_LASTS=1", false],
  ["DATA_DIR_LASTS=true", false],
] as const)("whether an instance with [%s] may use a temporary directory: %s", ([line, may]) => {
  expect(plan(`DISCOVER=a:1 ${line}`)).toMatchObject({ instance: { isAnyDirectoryRight: may } });
});

test("on a platform, local needs a data directory, except in tests", () => {
  const pod = { QUORATE_DISCOVER: "local", KUBERNETES_SERVICE_HOST: "192.0.2.1" };
  const planWith = (more: object): StorePlan =>
    planOf({ variables: { ...pod, ...more }, hostname: "app-1", addresses: [] });
  expect(() => planWith({})).toThrow(/each pod .* group of its own.*QUORATE_DATA_DIR/);
  for (const more of [{ QUORATE_DATA_DIR: "/data" }, { CI: "1" }, { NODE_ENV: "test" }]) {
    expect(planWith(more)).toHaveProperty("instance");
  }
});

test("a fixed member refuses the option backup", () => {
  expect(() => plan("CLUSTER=localhost:1", "a", { backup: "/mnt" })).toThrow("the option backup");
});

test.for([
  [
    "CLUSTER= ID=1",
    /how to find its group\. For development, or on one machine, set QUORATE_DISCOVER=local/,
  ],
  ["DISCOVER=a:1 CLUSTER=a:1", /QUORATE_DISCOVER or QUORATE_CLUSTER, not both/],
  ["DISCOVER=a:1 ENDPOINTS=http://a:1", /QUORATE_DISCOVER or QUORATE_ENDPOINTS, not both/],
  ["DISCOVER=a:1 ID=1", /QUORATE_DISCOVER or QUORATE_ID, not both/],
  ["DISCOVER=a:1 JOIN=1", /QUORATE_DISCOVER or QUORATE_JOIN, not both/],
  ["DISCOVER=a:1 SECRET=a SECRET_FILE=b", /QUORATE_SECRET or QUORATE_SECRET_FILE, not both/],
  ["DISCOVER=a:1 DATA_DIR=/data/{id}", /QUORATE_DATA_DIR has {id}/],
  ["DISCOVER=a:1 EXPECT=three", /QUORATE_EXPECT must be a number/],
  ["DISCOVER=a:1 MAY_FOUND=no", /QUORATE_MAY_FOUND must be 1, 0, true or false/],
  ["DISCOVER=a:1 ON_LOSS=toString", /QUORATE_ON_LOSS must be stop, auto or continue/],
  ["CLUSTER=localhost:1 BACKUP=/mnt", /remove QUORATE_BACKUP.* snapshot save/],
  ["CLUSTER=3", /must be HOST:PORT/],
  ["CLUSTER=a:1,1=b:1", /twice/],
  ["CLUSTER=a:1,b:1", /cannot tell/],
  ["CLUSTER=app-1.east:1,app-1.west:1", /cannot tell/],
  ["CLUSTER=a:1,b:1 ID=0", /one of 1, 2/],
  ["CLUSTER=app-1:1 INSECURE=0", /set QUORATE_SECRET .* needs QUORATE_INSECURE=1 to upgrade/],
  ["CLUSTER=app-1:1 SECRET=short", /too easy to guess/],
  ["CLUSTER=localhost:1 LISTEN=0.0.0.0:1", /anyone who can reach/],
  ["CLUSTER=localhost:1 HTTP=0.0.0.0:2", /QUORATE_TOKEN_FILE.*ignore its secret/],
  ["CLUSTER=localhost:1 PEER_TLS_CA=ca", /together/],
  ["CLUSTER=localhost:1 JOIN=true", /QUORATE_JOIN/],
  ["CLUSTER=localhost:1 FORMAT_MAX=0.2.0", /QUORATE_FORMAT_MAX must be a number from 2/],
] as const)("%s is refused", ([line, message]) => {
  expect(() => plan(line)).toThrow(message);
});

test.for(["utf8", "utf16le"] as const)(
  "a file in %s is read without its mark",
  async (encoding) => {
    const files = await SecretFiles.create();
    const path = await files.write("tokens", Buffer.from("\ufefftoken\r\n", encoding));
    expect(contentOf("TOKEN_FILE", path)).toBe("token\r\n");
  },
);
