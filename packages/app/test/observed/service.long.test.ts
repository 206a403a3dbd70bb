// The service with which the guide on monitoring begins, under OpenTelemetry's SDK and a real Prometheus.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePorts } from "@quorate/node";
import { build } from "rolldown";
import { expect, test } from "vitest";
import { emptyProject, inProject, savedBlock } from "../../../../scripts/manual/project.ts";
import { fetchFresh } from "../../../../scripts/processes/fetch.ts";
import type { ProcessGroup, Subprocess } from "../../../../scripts/processes/group.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { prometheusFolder } from "../../../../scripts/processes/prometheus.ts";
import { needs } from "../../../../scripts/suite/needs.ts";
import { root } from "../../../../scripts/tree.ts";
import { until } from "../../../node/test/until.ts";
import { served } from "./stores.ts";

const page = "docs/guides/monitor.md";
const local = { QUORATE_DISCOVER: "local" };

interface Service {
  readonly child: Subprocess;
  readonly address: string;
}

/** Starts `program`, and sends it three orders, of which its limit refuses the last. */
async function orderFrom(
  processes: ProcessGroup,
  program: string,
  env: Record<string, string>,
): Promise<Service> {
  const [port] = await freePorts(1);
  const sdk = new URL("sdk.mjs", import.meta.url);
  const options = inProject(dirname(program), { ...env, PORT: String(port) });
  const child = processes.node(["--import", sdk.href, program], options);
  const address = `localhost:${port}`;
  await until(
    "the service listens",
    async () => (await textAt(`http://${address}/metrics`)) !== "",
  );
  for (const status of [200, 200, 429]) {
    expect((await fetchFresh(`http://${address}/orders`, { method: "POST" })).status).toBe(status);
  }
  return { child, address };
}

/** Resolves with an empty text if nothing answers. */
function textAt(url: string): Promise<string> {
  return fetchFresh(url).then(
    (response) => (response.ok ? response.text() : ""),
    () => "",
  );
}

async function expectTrace({ child }: Service): Promise<void> {
  await child.printed(/("name":"POST"[^]*){3}\n/);
  const spans = Array.from(child.output.matchAll(/^span (.*)/gm), ([, json = ""]) =>
    JSON.parse(json),
  );
  const treeOf = ({ id, name }: { id: string; name: string }): string => {
    const children = spans.filter(({ parent }) => parent === id).map(treeOf);
    return children.length === 0 ? name : `${name} (${children.join(", ")})`;
  };
  const order = "POST (rateLimit, withLock (lock wait, lock held (put)))";
  const traces = spans.filter(({ parent }) => parent === undefined).map(treeOf);
  expect(traces).toEqual([order, order, "POST (rateLimit)"]);
}

const roles: Readonly<Record<string, () => Promise<Record<string, string>>>> = {
  "a member with a thread": async () => local,
  "a member without a thread": async () => ({ ...local, QUORATE_THREAD: "0" }),
  "a client": async () => ({ QUORATE_ENDPOINTS: await served() }),
};

/** Lets a real Prometheus scrape `target`, and waits until each of the `queries` has a result. */
async function expectScraped(
  processes: ProcessGroup,
  target: string,
  queries: readonly string[],
): Promise<void> {
  const folder = processes.directory();
  const config = {
    global: { scrape_interval: "1s" },
    rule_files: [join(root, "examples/deploy/prometheus-alerts.yaml")],
    scrape_configs: [{ job_name: "shop", static_configs: [{ targets: [target] }] }],
  };
  writeFileSync(join(folder, "prometheus.yml"), JSON.stringify(config));
  const address = `127.0.0.1:${(await freePorts(1)).join()}`;
  processes.start(
    join(await prometheusFolder(), "prometheus"),
    [
      "--config.file=prometheus.yml",
      "--storage.tsdb.path=series",
      `--web.listen-address=${address}`,
    ],
    { cwd: folder },
  );
  for (const query of queries) {
    const url = `http://${address}/api/v1/query?${new URLSearchParams({ query }).toString()}`;
    await until(query, async () => (await textAt(url)).includes('"value"'));
  }
}

const ofOrders = [
  "process_cpu_seconds_total > 0",
  'quorate_call_seconds_count{method="put"} == 2',
  'quorate_lock_wait_seconds_count{outcome="acquired"} == 2',
  'quorate_rate_limit_decisions_total{decision="refused"} == 1',
];

test.for(Object.entries(roles))(
  "%s has the guide's trace, and is scraped",
  async ([role, envOf]) => {
    needs("Linux");
    const processes = testProcesses();
    const folder = emptyProject(processes);
    const service = await orderFrom(processes, savedBlock(page, "app.mjs", folder), await envOf());
    await expectTrace(service);

    const response = await fetchFresh(`http://${service.address}/metrics`);
    expect(response.headers.get("content-type")).toMatch(/^text\/plain; .*version=0\.0\.4/);
    const text = await response.text();
    // The linter has objections to the names of the client's default metrics.
    const input = text.slice(text.indexOf("# HELP quorate_"));
    execFileSync(join(await prometheusFolder(), "promtool"), ["check", "metrics"], { input });
    await expectScraped(processes, service.address, [
      ...ofOrders,
      role === "a client" ? "absent(quorate_leader)" : "quorate_disk_sync_seconds_count > 0",
    ]);
  },
);

test("the guide's service is scraped in OpenMetrics, with an exemplar of its own", async () => {
  needs("Linux");
  const processes = testProcesses();
  const own = `
    import { Counter, Registry } from "@prometheus-io/client";
    register.setContentType(Registry.OPENMETRICS_CONTENT_TYPE);
    const visits = new Counter({ name: "visits", help: "Visits.", enableExemplars: true });
    visits.inc({ value: 1, exemplarLabels: { traceId: "1" } });`;
  const edit = (code: string): string => code.replace("collectDefaultMetrics();", `${own} $&`);
  const program = savedBlock(page, "app.mjs", emptyProject(processes), { edit });
  const { address } = await orderFrom(processes, program, local);
  const response = await fetchFresh(`http://${address}/metrics`);
  expect(response.headers.get("content-type")).toMatch(/^application\/openmetrics-text/);
  expect(await response.text()).toMatch(/traceId[^]*\n# EOF\n$/);
  await expectScraped(processes, address, [...ofOrders, "visits_total == 1", "quorate_leader > 0"]);
});

test("the workers of node:cluster are scraped as one, with sums only of their counts", async () => {
  needs("Linux");
  const processes = testProcesses();
  const [port] = await freePorts(1);
  const program = fileURLToPath(new URL("workers.mjs", import.meta.url));
  const options = inProject(emptyProject(processes), { ...local, PORT: String(port) });
  await processes.node([program], options).printed(/(wrote[^]*){3}/);
  await expectScraped(processes, `127.0.0.1:${port}`, [
    'quorate_call_seconds_count{method="put"} == 3',
    'quorate_call_seconds_bucket{method="put",le="+Inf"} == 3',
    'quorate_rate_limit_decisions_total{decision="refused"} == 2',
    "quorate_voters == 3",
    'quorate_state{state="running"} == 1',
    "count(quorate_info == 1) == 3",
  ]);
});

test.for(["0", "1"])(
  "QUORATE_HTTP and metricsOf both time commits (thread: %s)",
  async (thread) => {
    const processes = testProcesses();
    const program = savedBlock(page, "app.mjs", emptyProject(processes));
    const http = `127.0.0.1:${(await freePorts(1)).join()}`;
    const env = { ...local, QUORATE_THREAD: thread, QUORATE_HTTP: http };
    const { address } = await orderFrom(processes, program, env);
    for (const [at, port] of [http, address].entries()) {
      await until(`a commit is timed at ${port}`, async () => {
        await fetchFresh(`http://${http}/v1/kv/${at}`, { method: "PUT", body: "1" });
        return /^quorate_commit_seconds_count [1-9]/m.test(await textAt(`http://${port}/metrics`));
      });
    }
  },
);

test("a bundle has the same trace and metrics, where nothing is installed", async () => {
  const processes = testProcesses();
  const input = savedBlock(page, "app.mjs", emptyProject(processes));
  const file = join(processes.directory(), "app.mjs");
  await build({ input, platform: "node", output: { file, minify: true, codeSplitting: false } });
  const service = await orderFrom(processes, file, local);
  await expectTrace(service);
  expect(await textAt(`http://${service.address}/metrics`)).toMatch(
    /^process_cpu[^]*^quorate_call_seconds_count\{method="put"\} 2$[^]*^quorate_leader /m,
  );
});

test.for([
  ["neither", "", ""],
  ["a tracer", "tracer: { startSpan() {} }", "spans"],
  ["metrics", "", "metrics"],
])("a program that uses %s loads no other code for these", async ([, given, used]) => {
  const processes = testProcesses();
  const program = `
    const { defaultStore, metricsOf } = require("quorate");
    defaultStore({ onError() {}, ${given} }).then(async (store) => {
      ${used === "metrics" ? "metricsOf(store);" : ""}
      await store.withLock("a", () => store.put("a", 1));
      const code = Object.keys(require.cache).map((path) => fs.readFileSync(path)).join();
      const marks = { spans: "db.system.name", metrics: "quorate_call_seconds" };
      console.log("loaded: " + Object.keys(marks).filter((name) => code.includes(marks[name])) + ".");
    });`;
  const options = inProject(emptyProject(processes), local);
  const child = processes.node(["--input-type=commonjs", "--eval", program], options);
  await child.printed(/loaded: .*\./);
  expect(child.output).toContain(`loaded: ${used}.`);
});
