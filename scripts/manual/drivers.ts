// promise/programs.test.ts runs the last release's programs with these, since their own tests follow today's docs.
import type { Example } from "../examples.ts";
import { isRunnable } from "./blocks.ts";

/** Makes a program that `runBlock` can run and judge, from a block that needs a caller or promises nothing. */
interface Driver {
  /** What the block's path must match. */
  readonly path: RegExp;
  /** What the block's code must contain. */
  readonly has?: string;
  /** The code to run, from that of the block. A block with a name is also saved as that file. */
  readonly drive: (code: string) => string;
  readonly isEndless?: true;
}

const followedBy = (more: string) => (code: string) => `${code}\n${more}`;

/** Declares `ask`, which repeats a request until it succeeds, and then prints the answer. */
const ask = `
  async function ask(url, method = "GET", body) {
    for (;;) {
      const response = await fetch(url, { method, body }).catch(() => undefined);
      if (response?.ok) return console.log("answer:", await response.text());
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }`;

/** Starts the block `app.mjs`, which listens at `origin`, and then runs `requests`. */
const webServer = (requests: string) => () =>
  `${ask}
  const origin = "http://127.0.0.1:3000";
  process.env.PORT = new URL(origin).port;
  await import("./app.mjs");
  ${requests}`;

/** Starts an example's `server.ts` three times in one process, and then runs `requests`. */
const threeServers = (flags: string, requests: string) => () =>
  `${ask}
  delete process.env.QUORATE_DISCOVER;
  for (const id of [1, 2, 3]) {
    process.argv.splice(2, Infinity, "--id=" + id, ${flags});
    await import("./server.ts?" + id);
  }
  ${requests}`;

/** Runs `code` with a group on virtual time as the default store, and then lets a day pass. */
const forOneDay = (code: string) =>
  followedBy(`
  const group = await (await import("quorate/testing")).testGroup();
  group.useAsDefault();
  ${code}
  await group.advance("24h"); // => invoices of 2030-01-01T03:00:00.000Z
  await group.close();`);

const readme = /^README/;
const frameworks = /\/frameworks\.md/;

/** The first that fits a block applies. */
const drivers: readonly Driver[] = [
  { path: readme, has: "new RaftNode(", drive: followedBy("// => 3 applies 42") },
  { path: readme, has: "replicated(", drive: followedBy("// => 98 left") },
  { path: readme, has: "schedule(", drive: followedBy("// => report for") },
  { path: readme, has: ".watch(", drive: followedBy("// => start number 1"), isEndless: true },
  { path: /\.md$/, has: '"node:test"', drive: followedBy("// => pass 1") },
  {
    path: /\.md$/,
    has: '"vitest"',
    drive: () => `
      import { execFileSync } from "node:child_process";
      const args = ["../node_modules/vitest/vitest.mjs", "run", "--no-cache", "--testTimeout=0"];
      execFileSync(process.execPath, args, { stdio: "inherit" }); // => Test Files 1 passed`,
  },
  {
    path: /\/tutorial\.md/,
    has: '"express"',
    drive: webServer(`
      await ask(origin + "/orders/ann", "POST"); // => answer: order 1
      await ask(origin + "/export", "POST"); // => answer: exported at`),
  },
  {
    path: /\/monitor\.md/,
    has: "metricsOf(",
    drive: webServer(`
      await ask(origin + "/orders", "POST"); // => answer: ordered
      await ask(origin + "/metrics"); // => # TYPE quorate_`),
  },
  {
    path: /\/groups\.md/,
    has: "recoverReplica(",
    drive: (code) => `
      const { startHost } = await import("quorate");
      const cluster = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002" };
      const start = (id) => startHost({ id, cluster, dataDir: "data/" + id, onError() {} });
      const hosts = await Promise.all([1, 2].map(start));
      const [acme] = await Promise.all(hosts.map((host) => host.replica("acme", { stateMachine: wallet, create: true })));
      await wallet.on(acme).deposit(30);
      (await import("node:fs")).writeFileSync("groups.json", JSON.stringify(hosts[0].status()));
      await Promise.all(hosts.map((host) => host.close()));
      process.argv[2] = "data/1";
      ${code}
      // => quorate snapshot restore recovered/1.…snap --group acme`,
  },
  {
    path: frameworks,
    has: "function register(",
    drive: forOneDay('process.env.NEXT_RUNTIME = "nodejs"; register();'),
  },
  {
    path: frameworks,
    has: "class InvoicesService",
    drive: forOneDay("new InvoicesService().onModuleInit();"),
  },
  {
    path: frameworks,
    has: "function POST(",
    drive: followedBy(`
      const statuses = [];
      while (statuses.length < 6) statuses.push((await POST()).status);
      console.log(statuses.join()); // => 200,200,200,200,200,429`),
  },
  {
    path: frameworks,
    has: "createDashboard(",
    drive: followedBy(`
      const { status } = await GET(new Request("http://localhost/admin/quorate/"));
      console.log("status", status); // => status 403`),
  },
  {
    path: /^examples\/recipes\/(hand-over|listener|outbox|partitions)-demo/,
    drive: (code) => code,
    isEndless: true,
  },
  { path: /^examples\/(recipes\/.*-demo|open-replica\/(main|conformance))/, drive: (code) => code },
  {
    path: /^examples\/recipes\/fencing-token/,
    drive: followedBy(`
      const query = async (sql, values) => (console.log(values.join()), { rows: [{ body: "a" }] });
      const store = await (await import("quorate")).defaultStore();
      await rewriteReport(store, { query }, "r", async (body) => body + "b"); // => ,r,ab`),
  },
  {
    path: /^examples\/raft\/server/,
    drive: threeServers(
      '"--cluster=127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403", "--snapshot-every=1"',
      `await ask("http://127.0.0.1:7401/greeting", "PUT", "hello");
      await ask("http://127.0.0.1:7402/greeting"); // => answer: hello`,
    ),
  },
  {
    path: /^examples\/sqlite\/server/,
    has: "startHost(",
    drive: () => `
      delete process.env.QUORATE_DISCOVER;
      process.env.TOKEN = "secret";
      const port = "127.0.0.1:7501".split(":")[1];
      process.argv.splice(2, Infinity, "--id=1", "--cluster=1=127.0.0.1:7601", "--port=" + port);
      await import("./server.ts");
      const [url, headers] = ["http://127.0.0.1:7501", { authorization: "Bearer secret" }];
      while (!(await fetch(url + "/tenants/acme", { method: "PUT", headers })).ok);
      const { connect } = await import("quorate/connect");
      const acme = connect(url, { token: "secret", group: "acme", timeoutMs: 60_000 });
      await acme.deposit("ann", 10);
      console.log(JSON.stringify(await acme.accounts())); // => "cents":10`,
  },
  {
    path: /^examples\/sqlite\/server/,
    drive: threeServers(
      '"--port=" + ["127.0.0.1:7501", "127.0.0.1:7502", "127.0.0.1:7503"][id - 1].split(":")[1]',
      `await ask("http://127.0.0.1:7501/deposit?to=ann&amount=10", "POST");
      await ask("http://127.0.0.1:7502/bookings?of=ann"); // => "amount":10`,
    ),
  },
];

/** `block` as a program that runs by itself. Undefined if it does not, and has no driver. */
export function driven(block: Example): Example | undefined {
  if (isRunnable(block)) return block;
  const driver = drivers.find(
    ({ path, has = "" }) => path.test(block.path) && block.code.includes(has),
  );
  if (driver === undefined) return undefined;
  const markers = driver.isEndless ? { until: "stopped" } : {};
  return { ...block, code: driver.drive(block.code), markers };
}
