import { promises as dns } from "node:dns";
import { once } from "node:events";
import net from "node:net";
import { freePorts, newSecret } from "@quorate/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { until } from "../../node/test/until.ts";
import type { MemberConfig } from "../src/environment.ts";
import { openMember } from "../src/member.ts";
import { SoleMember } from "../src/sole-member.ts";

/** Makes every name stand for what the returned list holds. */
function resolveTo(...addresses: string[]): string[] {
  const spy = vi
    .spyOn(dns, "lookup")
    .mockImplementation((() =>
      addresses.length === 0
        ? Promise.reject(new Error("ENOTFOUND"))
        : Promise.resolve(
            addresses.map((address) => ({ address, family: net.isIP(address) })),
          )) as never);
  onTestFinished(() => spy.mockRestore());
  return addresses;
}

function configOf(port: number, listen: string, dataDir: string): MemberConfig {
  const cluster = new Map([[1, `app:${port}`]]);
  const options = { id: 1, cluster, clusterId: "default", listen, dataDir, segmentBytes: 65_536 };
  return { options, isFounderAmongOthers: false, http: undefined };
}

/** Opens an instance that has none of the addresses of its name. */
async function open(port: number, listenPort: number, told: unknown[] = [], secret?: string) {
  const config = configOf(port, `127.0.0.1:${listenPort}`, await temporaryDirectory());
  const here = { variables: { NODE_ENV: "test" }, hostname: "a", addresses: [] };
  const store = await openMember(
    here,
    { ...config, options: { ...config.options, secret } },
    (error) => told.push(error),
  );
  onTestFinished(() => store.close());
  return store;
}

/** Passes connections to `port` on to each of `targets` in turn. */
async function balance(port: number, targets: readonly number[]): Promise<void> {
  let count = 0;
  const server = net.createServer((socket) => {
    const target = net.connect(targets[count++ % targets.length] ?? 0, "127.0.0.1");
    socket.on("error", () => target.destroy()).pipe(target);
    target.on("error", () => socket.destroy()).pipe(socket);
  });
  onTestFinished(() => void server.close());
  await once(server.listen(port, "127.0.0.1"), "listening");
}

test.for([
  ["a name that does not resolve yet", [], false],
  ["an IPv4 and an IPv6 address", ["127.0.0.2", "::1"], false],
  ["two interfaces", ["127.0.0.2", "127.0.0.3"], false],
  ["the same address twice", ["127.0.0.4", "127.0.0.4"], false],
  ["the address that a system gives its own name", ["127.0.1.1", "127.0.0.2"], false],
  ["this machine and another", ["127.0.0.2", "127.0.0.4"], true],
  ["two other machines", ["127.0.0.4", "127.0.0.5"], true],
] as const)("a group of one at %s", async ([, addresses, isRefused]) => {
  resolveTo(...addresses);
  const [port = 0] = await freePorts(1);
  const here = { addresses: ["127.0.0.2", "127.0.0.3", "::1"] };
  const sole = SoleMember.of(here, configOf(port, `127.0.0.2:${port}`, "unused"));
  const problem = await sole?.problem(false);
  expect(problem?.message.includes("several machines") ?? false).toBe(isRefused);
});

longTest.for([false, true])(
  "one instance behind a router runs, and a second behind the same address does not (secret: %s)",
  async (hasSecret) => {
    const secret = hasSecret ? newSecret() : undefined;
    resolveTo("127.0.0.1");
    const [port = 0, first = 0, second = 0] = await freePorts(3);
    const targets = [first];
    await balance(port, targets);
    const told: unknown[] = [];
    await (await open(port, first, told, secret)).put("a", 1, { timeoutMs: 60_000 });
    expect(told).toEqual([]);
    targets.push(second);
    let refusal: unknown;
    const opening = open(port, second, told, secret).catch((error: unknown) => (refusal = error));
    // If its first calls have taken too long, it is found out later.
    await until("one of them gives up", () => refusal !== undefined || told.length > 0);
    await opening;
    expect(String(refusal ?? told[0])).toMatch(/invalid_options.*another instance.*List a name/);
  },
);

longTest("a group of one closes once its name stands for several machines", async () => {
  const addresses = resolveTo("127.0.0.1");
  const [port = 0] = await freePorts(1);
  const told: unknown[] = [];
  const store = await open(port, port, told);
  addresses.push("127.0.0.2");
  await until("it is closed", () => store.replica.status().state === "closed");
  expect(told.map(String)).toEqual([expect.stringMatching(/no job runs here.*several machines/)]);
});
