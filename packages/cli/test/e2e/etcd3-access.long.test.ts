import { freePorts } from "@quorate/node";
import { Etcd3, EtcdPermissionDeniedError, type IOptions } from "etcd3";
import { expect, onTestFailed, onTestFinished, test } from "vitest";
import { hashedPassword } from "../../../etcd/test/hashed-password.ts";
import { Authority } from "../../../node/test/certificates.ts";
import { SecretFiles } from "../../../node/test/secret-files.ts";
import { until } from "../../../node/test/until.ts";
import { plainRequest } from "../../../server/test/plain-request.ts";
import { connected } from "../../../server/test/served-store.ts";
import { Cluster } from "../cluster.ts";

test("roles hold at three nodes and both APIs, for passwords and for certificates", async () => {
  const [authority, files] = [await Authority.create(), await SecretFiles.create()];
  const { ca } = authority;
  const own = await files.writeCertified("node", await authority.issue("node"));
  const secured = [
    "--tls-ca",
    await files.write("ca", ca),
    "--tls-cert",
    own.cert,
    "--tls-key",
    own.key,
  ];
  const cluster = await Cluster.lasting(3, secured);
  onTestFinished(() => cluster.close());
  onTestFailed(() => cluster.printLogs());
  const ports = await freePorts(3);
  const hosts = ports.map((port) => `localhost:${port}`);
  for (const node of cluster.nodes) node.start(["--etcd", `127.0.0.1:${ports[node.id - 1]}`]);
  const isReady = () => cluster.nodes.every((node) => node.hasLogged("ready to serve"));
  await until("all are ready", isReady);
  const clientOf = async (name: string, more: Partial<IOptions> = {}): Promise<Etcd3> => {
    const { cert, key } = await authority.issue(name);
    const [rootCertificate, certChain, privateKey] = [
      Buffer.from(ca),
      Buffer.from(cert),
      Buffer.from(key),
    ];
    const credentials = { rootCertificate, certChain, privateKey };
    const client = new Etcd3({ hosts, credentials, ...more });
    onTestFinished(() => client.close());
    return client;
  };

  const tls = { ca, ...(await authority.issue("ann")) };
  const askInJson = async (path: string, request: object): Promise<string> => {
    const url = `https://${hosts[0]}/v3/${path}`;
    const { body } = await plainRequest(url, { ...tls, method: "POST" }, JSON.stringify(request));
    return body.toString();
  };

  const root = await clientOf("root");
  await root.auth.userAdd({ name: "root", options: { no_password: true } });
  await root.user("root").addRole("root");
  const shop = await root.role("shop").create();
  await shop.grant({ permission: "Readwrite", range: root.range({ prefix: "shop/" }) });
  await askInJson("auth/user/add", { name: "ann", hashedPassword });
  await root.user("ann").addRole(shop);
  await root.auth.authEnable();
  expect((await root.getUsers()).map(({ name }) => name)).toEqual(["ann", "root"]);

  const ann = await clientOf("stranger", { auth: { username: "ann", password: "secret" } });
  for (const host of hosts) await ann.put(`shop/${host}`).value("one");
  await expect(ann.put("other").value("one").exec()).rejects.toThrow(EtcdPermissionDeniedError);
  const stranger = await clientOf("stranger");
  await expect(stranger.get("shop/a").exec()).rejects.toThrow(EtcdPermissionDeniedError);
  // This ends her token, and her client logs in again.
  await root.auth.authDisable();
  await root.auth.authEnable();
  for (const host of hosts) await (await clientOf("root", { hosts: host })).getUsers();
  expect(await ann.getAll().prefix("shop/").count()).toBe(3);

  const store = await connected(
    cluster.endpoints.map((url) => url.replace("http:", "https:")),
    { tls },
  );
  await store.put("shop/pears", 2);
  await expect(store.get("other")).rejects.toMatchObject({ code: "permission_denied" });
  expect(await (await clientOf("ann")).get("shop/pears").number()).toBe(2);
  expect(await askInJson("lease/leases", {})).toContain("user name is empty");
});
