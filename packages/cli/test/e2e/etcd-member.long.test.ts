import { existsSync } from "node:fs";
import { mkdir, readdir, symlink } from "node:fs/promises";
import { Cluster, KV, Maintenance } from "@quorate/etcd/internal";
import { freePorts } from "@quorate/node";
import { expect, onTestFinished, test } from "vitest";
import type { Subprocess } from "../../../../scripts/processes/group.ts";
import { needs } from "../../../../scripts/suite/needs.ts";
import { gather } from "../../../etcd/test/backups.ts";
import { Connection } from "../../../etcd/test/client.ts";
import { startGroup } from "../../../etcd/test/group.ts";
import { keys, pair, shown } from "../../../etcd/test/shorthand.ts";
import { Authority } from "../../../node/test/certificates.ts";
import { SecretFiles } from "../../../node/test/secret-files.ts";
import { until } from "../../../node/test/until.ts";
import { program, startCommand } from "../command-process.ts";

const readyLine = "ready to serve client requests";

async function ready(process: Subprocess): Promise<void> {
  const output = (): string => process.stdout + process.stderr;
  const isOver = (): boolean => output().includes(readyLine) || process.exit !== undefined;
  await until("a member is ready", isOver);
  expect(output()).toContain(readyLine);
}

function connect(...given: ConstructorParameters<typeof Connection>): Connection {
  const connection = new Connection(...given);
  onTestFinished(() => connection.close());
  return connection;
}

test("members started as etcd found a cluster, grow, die, return and leave", async () => {
  needs("POSIX files");
  const files = await SecretFiles.create();
  await symlink(program, files.path("etcd"));
  const setting = { program: files.path("etcd"), cwd: files.path("") };
  const authority = await Authority.create();
  const { cert, key } = await files.writeCertified("peer", await authority.issue("peer"));
  const ca = await files.write("ca.pem", authority.ca);
  const ports = await freePorts(7);
  const client = (at: number): string => `http://127.0.0.1:${ports[at] ?? 0}`;
  const peer = (at: number): string => `https://127.0.0.1:${ports[at + 3] ?? 0}`;
  const http = `127.0.0.1:${ports[6] ?? 0}`;
  const lasting = (at: number): [string, string][] =>
    Object.entries({
      name: `m${at}`,
      "listen-client-urls": client(at),
      "advertise-client-urls": client(at),
      "listen-peer-urls": peer(at),
      "peer-cert-file": cert,
      "peer-key-file": key,
      "peer-trusted-ca-file": ca,
    });
  const initial = (at: number, count: number): [string, string][] => [
    ...lasting(at),
    ["initial-advertise-peer-urls", peer(at)],
    [
      "initial-cluster",
      Array.from({ length: count }, (_, each) => `m${each}=${peer(each)}`).join(),
    ],
    ["initial-cluster-state", count > 2 ? "existing" : "new"],
  ];
  const flags = (pairs: [string, string][]): string[] =>
    pairs.flatMap(([name, value]) => [`--${name}`, value]);
  const variables = initial(1, 2).map(([name, value]) => [
    `ETCD_${name.toUpperCase().replaceAll("-", "_")}`,
    value,
  ]);
  const first = startCommand([...flags(initial(0, 2)), "--http", http], setting);
  const second = startCommand([], {
    ...setting,
    env: Object.fromEntries(variables) as Record<string, string>,
  });
  await Promise.all([first, second].map(ready));
  const { header } = await connect(client(0)).client(KV).put(pair("greeting", "hello"));
  const status: unknown = await (await fetch(`http://${http}/v1/status`)).json();
  expect(status).toMatchObject({ store: { history: { countMax: Number.MAX_SAFE_INTEGER } } });

  const cluster = connect(client(1)).client(Cluster);
  const { member } = await cluster.memberAdd({ peerURLs: [peer(2)] });
  const yaml = initial(2, 3).map((line) => line.join(": "));
  const third = startCommand(
    ["--config-file", await files.write("m2.yml", yaml.join("\n"))],
    setting,
  );
  await ready(third);

  await first.kill();
  const again = startCommand(flags(lasting(0)), setting);
  await ready(again);
  await cluster.memberRemove({ ID: (await cluster.memberList()).header?.memberId ?? 0n });
  expect(await second.exited).toEqual({ status: 0, signal: null });

  const list = await connect(client(0)).client(Cluster).memberList({ linearizable: true });
  expect(list.header).toMatchObject({ clusterId: header?.clusterId, memberId: header?.memberId });
  expect(list.members.toSorted((a, b) => a.name.localeCompare(b.name))).toMatchObject([
    { ID: header?.memberId, name: "m0", peerURLs: [peer(0)], clientURLs: [client(0)] },
    { ID: member?.ID, name: "m2", peerURLs: [peer(2)], clientURLs: [client(2)], isLearner: false },
  ]);
  const { kvs } = await connect(client(2)).client(KV).range(keys("greeting"));
  expect(kvs.map(shown)).toEqual(["greeting=hello"]);
  third.signal("SIGTERM");
  expect(await third.exited).toEqual({ status: 0, signal: null });
});

test("a member leaves etcd's data alone, imports a snapshot, and serves HTTP", async () => {
  const files = await SecretFiles.create();
  const [client = "", peer = "", http = ""] = (await freePorts(3)).map(
    (port) => `127.0.0.1:${port}`,
  );
  const flags = [
    ...[
      "etcd",
      `--listen-client-urls=http://${client}`,
      `--advertise-client-urls=http://${client}`,
    ],
    ...[`--listen-peer-urls=http://${peer}`, `--initial-advertise-peer-urls=http://${peer}`],
  ];
  await mkdir(files.path("old/member/wal"), { recursive: true });
  const refused = startCommand([...flags, "--data-dir", files.path("old")]);
  expect((await refused.exited).status).toBe(1);
  expect(refused.stderr).toContain(`--import ${files.path("old")}`);
  expect(await readdir(files.path("old"))).toEqual(["member"]);

  const old = await startGroup();
  onTestFinished(() => old.close());
  await old.client(KV).put(pair("greeting", "hello"));
  const parts = await gather(old.client(Maintenance).snapshot());
  const snapshot = await files.write("old.db", Buffer.concat(parts.map(({ blob }) => blob)));
  await ready(
    startCommand([...flags, "--import", snapshot, "--http", http], { cwd: files.path("") }),
  );
  expect(existsSync(files.path("default.etcd"))).toBe(true);
  const { kvs } = await connect(`http://${client}`).client(KV).range(keys("greeting"));
  expect(kvs.map(shown)).toEqual(["greeting=hello"]);
  const status: unknown = await (await fetch(`http://${http}/v1/status`)).json();
  expect(status).toMatchObject({ store: { keyCount: 1 } });
});

test("serve --etcd asks for the certificates that its HTTP interface asks for", async () => {
  const files = await SecretFiles.create();
  const authority = await Authority.create();
  const own = await authority.issue("node");
  const { cert, key } = await files.writeCertified("node", own);
  const [etcd = "", peer = "", http = ""] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  await ready(
    startCommand([
      ...["serve", "--id", "1", "--cluster", `1=${peer}`, "--data-dir", files.path("data")],
      ...["--http", http, "--etcd", etcd, "--etcd-quota-bytes", "12345"],
      ...["--segment-bytes", "65536"],
      ...[
        "--tls-cert",
        cert,
        "--tls-key",
        key,
        "--tls-ca",
        await files.write("ca.pem", authority.ca),
      ],
    ]),
  );
  const { ca } = authority;
  const status = await connect(`https://${etcd}`, { ca, ...own })
    .client(Maintenance)
    .status();
  expect(status).toMatchObject({ leader: 1n, dbSizeQuota: 12_345n });
  for (const stranger of [
    () => connect(`https://${etcd}`, { ca }),
    () => connect(`http://${etcd}`),
  ]) {
    await expect(stranger().client(KV).range(keys("key"))).rejects.toThrow();
  }
});

test("a member starts from a file without an advertised URL, and keeps to its cipher suites", async () => {
  const files = await SecretFiles.create();
  const [port = 0, peerPort = 0] = await freePorts(2);
  const authority = await Authority.create();
  const { cert, key } = await files.writeCertified("member", await authority.issue("member"));
  const config = {
    "data-dir": files.path("data"),
    "listen-client-urls": `https://127.0.0.1:${port}`,
    "listen-peer-urls": `http://127.0.0.1:${peerPort}`,
    "client-transport-security": { "cert-file": cert, "key-file": key },
    "cipher-suites": ["TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"],
  };
  await ready(
    startCommand(["etcd", "--config-file", await files.write("etcd.yml", JSON.stringify(config))]),
  );
  const listed = async (options: ConstructorParameters<typeof Connection>[1]) => {
    const trust = { ca: authority.ca, checkServerIdentity: () => undefined };
    const connection = connect(config["listen-client-urls"], { ...trust, ...options });
    return (await connection.client(Cluster).memberList()).members[0]?.clientURLs;
  };
  const old = (ciphers: string) => listed({ maxVersion: "TLSv1.2", ciphers });
  expect(await listed({ minVersion: "TLSv1.3" })).toEqual(["http://localhost:2379"]);
  expect(await old("ECDHE-ECDSA-AES256-GCM-SHA384")).toHaveLength(1);
  await expect(old("ECDHE-ECDSA-AES128-GCM-SHA256")).rejects.toMatchObject({ code: 14 });
});
