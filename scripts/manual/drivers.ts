// promise/programs.test.ts runs the last release's programs with these, since their own tests follow today's docs.
import type { Example } from "../examples.ts";
import { isRunnable } from "./blocks.ts";

/** Makes a program that `runBlock` can run and judge, from a block that needs a caller or promises nothing. */
interface Driver {
  /** What the block's path must match. */
  readonly path: RegExp;
  /** What the block's code must contain. */
  readonly has?: string;
  /** The code to run, from that of the block. A block with a name is also saved as that `file`. */
  readonly drive: (code: string, file: string) => string;
  readonly isEndless?: true;
}

const followedBy = (more: string) => (code: string) => `${code}\n${more}`;

/** Declares `ask`, which repeats a request until it succeeds, and then prints the answer. */
const ask = `
  async function ask(url, method = "GET", body, headers) {
    for (;;) {
      const response = await fetch(url, { method, body, headers }).catch(() => undefined);
      if (response?.ok) return console.log("answer:", await response.text());
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }`;

/** Runs `setUp`, starts the block, which listens at `origin`, and then runs `requests`. */
const webServer =
  (requests: string, setUp = "") =>
  (_: string, file: string) =>
    `${ask}
  const origin = "http://127.0.0.1:3000";
  process.env.PORT = new URL(origin).port;
  ${setUp}
  await import("./${file}");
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

/** Imports the block where it is saved, and then runs `more`, which finds its exports in `exported`. */
const imported = (more: string) => (_: string, file: string) =>
  `const exported = await import("./${file}");\n${more}`;

/** Leaves the directories `data/1` and `data/2` of two stopped hosts, whose group `acme` has a `wallet`. */
const stoppedHosts = `
  const { startHost } = await import("quorate");
  const cluster = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002" };
  const start = (id) => startHost({ id, cluster, dataDir: "data/" + id, onError() {} });
  const hosts = await Promise.all([1, 2].map(start));
  const [acme] = await Promise.all(hosts.map((host) => host.replica("acme", { stateMachine: wallet, create: true })));
  await wallet.on(acme).deposit(30);
  (await import("node:fs")).writeFileSync("groups.json", JSON.stringify(hosts[0].status()));
  await Promise.all(hosts.map((host) => host.close()));`;

/** The flag that gives each of `threeServers` its port for clients. */
const clientPort =
  '"--port=" + ["127.0.0.1:7501", "127.0.0.1:7502", "127.0.0.1:7503"][id - 1].split(":")[1]';

/** Prints the statuses of `count` answers to the expression `request`. */
const statusesOf = (count: number, request: string) => `
  const statuses = [];
  while (statuses.length < ${count}) statuses.push((await ${request}).status);
  console.log(statuses.join());`;

/** Moves the failures of `job` to the standard output, where they are no warnings. */
const failsOnPurpose = (job: string) => `
  const { error } = console;
  console.error = (...args) => (args.join().includes('job "${job}"') ? console.log : error)(...args);`;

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
    drive: (code) => `${stoppedHosts}
      process.argv[2] = "data/1";
      ${code}
      // => quorate snapshot restore recovered/1.…snap --group acme`,
  },
  {
    path: /\/groups\.md/,
    has: "recoverGroups(",
    drive: (code) => `${stoppedHosts}
      process.argv[2] = "data/1";
      ${code} // => acme is saved
      console.log((await import("node:fs")).readdirSync("recovered")); // => acme.qsnap`,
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
    drive: followedBy(`${statusesOf(6, "POST()")} // => 200,200,200,200,200,429`),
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
    path: /^examples\/recipes\/use-live/,
    drive: followedBy(`
      const client = (await import("quorate/connect")).connect("http://127.0.0.1:3000/stock");
      const Left = () => "current: " + useLive(client, "left").isCurrent + " " + useIsCurrent(client);
      const element = (await import("react")).createElement(Left);
      console.log((await import("react-dom/server")).renderToString(element)); // => current: false true`),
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
      clientPort,
      `await ask("http://127.0.0.1:7501/deposit?to=ann&amount=10", "POST");
      await ask("http://127.0.0.1:7502/bookings?of=ann"); // => "amount":10`,
    ),
  },
  {
    path: /^examples\/flags\/server/,
    drive: () => `process.env.ADMIN_TOKEN = "secret";
      ${threeServers(
        clientPort,
        `const headers = { authorization: "Bearer secret", "content-type": "application/json" };
        await ask("http://127.0.0.1:7501/v1/call/set", "POST", '{"args":["dark",25]}', headers);
        const { connect } = await import("quorate/connect");
        const reader = connect("http://127.0.0.1:7502", { timeoutMs: 60_000 });
        console.log(await reader.all()); // => 'dark' => 25
        await reader.set("dark", 0).catch(({ code }) => console.log(code)); // => permission_denied`,
      )()}`,
  },
  {
    path: /^examples\/flags\/follow/,
    drive: () => `
      import { createServer } from "node:http";
      import { startReplica } from "quorate";
      import { flags } from "./flags.ts";
      const replica = await startReplica({ id: 1, cluster: { 1: "127.0.0.1:7401" }, dataDir: "data", stateMachine: flags });
      createServer(flags.handler(replica, { access: () => "reader" })).listen(7501);
      setInterval(() => flags.on(replica, { timeoutMs: 60_000 }).raise("dark", 25), 100);
      process.argv[2] = "http://127.0.0.1:7501";
      await import("./follow.ts"); // => {"dark":100}`,
    isEndless: true,
  },
  {
    path: /^examples\/next\/app\/admin\//,
    drive: imported(`
      process.env.ADMIN_PASSWORD = "secret";
      for (const login of ["admin:wrong", "admin:secret"]) {
        const headers = { authorization: "Basic " + btoa(login) };
        const { status } = await exported.GET(new Request("http://localhost/admin/quorate/", { headers }));
        console.log(login, status); // => admin:wrong 401 admin:secret 200
      }`),
  },
  {
    path: /^examples\/next\/app\/api\/export\//,
    drive: imported(`
      const answers = await Promise.all([1, 2].map(async () => (await exported.POST()).text()));
      console.log(answers.sort().join()); // => {"number":1},{"number":2}`),
  },
  {
    path: /^examples\/next\/app\/api\/hello\//,
    drive: imported(`${statusesOf(6, "exported.GET()")} // => 200,200,200,200,200,429`),
  },
  {
    path: /^examples\/next\/instrumentation/,
    drive: imported(`${failsOnPurpose("invoices")}
      const group = await (await import("quorate/testing")).testGroup();
      group.useAsDefault();
      process.env.NEXT_RUNTIME = "nodejs";
      await exported.register();
      await group.advance("24h"); // => no mail server for "Invoices of
      await group.close();`),
  },
  { path: /^examples\/next\/.*\.spec\.ts$/, drive: imported("// => pass 1") },
  {
    path: /^examples\/services\/api/,
    drive: webServer(
      `await ask(origin + "/limit", "PUT", "2"); // => answer: the limit is 2
      await ask(origin); // => answer: hello from
      while ((await fetch(origin)).status !== 429);`,
      '(await import("node:cluster")).default.setupPrimary({ exec: "api.ts" });',
    ),
  },
  {
    path: /^examples\/services\/dashboard/,
    drive: webServer(
      `await ask(origin + "/readyz");
      console.log("stranger", (await fetch(origin + "/admin/quorate/")).status); // => stranger 403
      await ask(origin + "/admin/quorate/", "GET", undefined, { cookie: "admin=secret" }); // => <html
      // => the mail server does not answer`,
      `process.env.ADMIN_SECRET = "secret"; ${failsOnPurpose("send invoices")}`,
    ),
  },
  {
    path: /^examples\/services\/express-limit/,
    drive: followedBy(`
      import express from "express";
      import { rateLimit } from "express-rate-limit";
      const store = await (await import("quorate")).defaultStore();
      const limited = () => rateLimit(sharedLimit(store, "hits/", 2, 3_600_000));
      const app = express();
      for (const path of ["/0", "/1"]) app.get(path, limited(), (_, response) => response.end());
      await new Promise((resolve) => app.listen(3000, () => resolve()));
      ${statusesOf(3, 'fetch("http://127.0.0.1:3000/" + (statuses.length % 2))')} // => 200,200,429`),
  },
  {
    path: /^examples\/services\/fastify-limit/,
    drive: followedBy(`
      import rateLimit from "@fastify/rate-limit";
      import { fastify } from "fastify";
      const store = await (await import("quorate")).defaultStore();
      const urls = [];
      for (const app of [fastify(), fastify()]) {
        await app.register(rateLimit, { max: 2, timeWindow: 3_600_000, store: sharedHits(store, "hits/") });
        urls.push(await app.get("/", () => "").listen({ host: "127.0.0.1", port: 0 }));
      }
      ${statusesOf(3, "fetch(urls[statuses.length % 2])")} // => 200,200,429`),
  },
  { path: /^examples\/services\/(fastify|node-cron)\./, drive: followedBy("// => report 1") },
  {
    path: /^examples\/services\/nest/,
    // Node.js runs no decorators, so the compiler translates each file.
    drive: (_, file) => `
      import { readFileSync } from "node:fs";
      import { registerHooks } from "node:module";
      import ts from "typescript";
      const options = { module: "esnext", target: "esnext", experimentalDecorators: true };
      const compiled = (url) => ts.transpile(readFileSync(new URL(url), "utf8"), options);
      registerHooks({
        load: (url, context, next) =>
          url.endsWith(".ts") ? { format: "module", source: compiled(url), shortCircuit: true } : next(url, context),
      });
      await import("./${file}"); // => [Reports] report 1`,
  },
  {
    path: /^examples\/shards\/server/,
    drive: threeServers(
      clientPort,
      `await ask("http://127.0.0.1:7501/tenants/acme", "PUT");
      const once = (key) => ["POST", undefined, { "idempotency-key": key }];
      await ask("http://127.0.0.1:7502/tenants/acme/deposit?to=ann&amount=100", ...once("a"));
      await ask("http://127.0.0.1:7503/tenants/acme/transfer?from=ann&to=bob&amount=30", ...once("b"));
      await ask("http://127.0.0.1:7501/tenants/acme"); // => answer: {"ann":70,"bob":30}`,
    ),
  },
  {
    path: /^examples\/shards\/shards/,
    drive: (code) => `
      process.argv[2] = String(await (await import("quorate/testing")).freeRange(4));
      ${code}
      // => host 1 has 0 copies … host 4 has 8 copies ada has [ 'apple', 'pear' ]`,
  },
  {
    path: /^examples\/simulate-your-app\/main/,
    drive: followedBy(`
      // => no seat sold twice
      // => the hasty box office: … the state machine is not deterministic`),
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
  return { ...block, code: driver.drive(block.code, block.markers?.["file"] ?? ""), markers };
}
