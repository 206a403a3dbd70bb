// @module-tag long
import { once } from "node:events";
import { createServer } from "node:net";
import { freePorts } from "@quorate/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { etcdAddresses } from "../src/local/set-up.ts";
import { run } from "./command-process.ts";

/** Addresses of this machine: one that is taken, and three that are free. */
async function addresses(): Promise<{ port: number; taken: string; free: string[] }> {
  const [port = 0, ...others] = await freePorts(4);
  const blocker = createServer().listen(port, "127.0.0.1");
  onTestFinished(() => void blocker.close());
  await once(blocker, "listening");
  return { port, taken: `127.0.0.1:${port}`, free: others.map((other) => `127.0.0.1:${other}`) };
}

const advice = "If etcd or another node runs there, stop it, or choose another port.";

longTest("serve names --etcd if its port is taken, and says what to do", async () => {
  const { taken, free } = await addresses();
  const { exit, stderr } = await run([
    ...`serve --id 1 --cluster 1=${free[0]} --http ${free[1]} --etcd ${taken}`.split(" "),
    ...["--segment-bytes", "65536", "--data-dir", (await SecretFiles.create()).path("data")],
  ]);
  expect(stderr).toBe(
    `quorate: --etcd: cannot listen on ${taken}: the port is in use\n${advice}\n`,
  );
  expect(exit.status).toBe(2);
});

longTest.for(sampled(["listen-client-urls", "listen-client-http-urls", "listen-metrics-urls"], 1))(
  "quorate etcd names --%s if its port is taken",
  async (flag) => {
    const { taken, free } = await addresses();
    const flags = {
      "data-dir": (await SecretFiles.create()).path("data"),
      "listen-peer-urls": `http://${free[0]}`,
      "initial-advertise-peer-urls": `http://${free[0]}`,
      "listen-client-urls": `http://${free[1]}`,
      "advertise-client-urls": `http://${free[1]}`,
      [flag]: `http://${free[2]},http://${taken.replace("127.0.0.1", "localhost")}`,
    };
    const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    const { exit, stderr } = await run(["etcd", ...words]);
    expect(stderr).toContain(
      `quorate: --${flag}: cannot listen on ${taken}: the port is in use\n${advice}`,
    );
    expect(exit.status).toBe(1);
  },
);

test("under npm start, the advice for a taken port gets past npm", async () => {
  const { port } = await addresses();
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("npm_lifecycle_event", "start");
  const http = new Map([[1, { host: "127.0.0.1", port: 1 }]]);
  expect((await etcdAddresses(port, { http, peers: new Map() })).remarks).toEqual([
    `Node 1 does not serve etcd's API: port ${port} is in use.`,
    "For other ports: npm start -- --etcd-port PORT",
  ]);
});
