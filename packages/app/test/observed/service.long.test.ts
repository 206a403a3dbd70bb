// The service with which the guide on monitoring begins, under OpenTelemetry's SDK and a real Prometheus.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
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

test.for(Object.entries(roles))(
  "%s has the guide's trace, and is scraped",
  async ([role, envOf]) => {
    needs("Linux");
    const processes = testProcesses();
    const folder = emptyProject(processes);
    const service = await orderFrom(processes, savedBlock(page, "app.mjs", folder), await envOf());
    await expectTrace(service);

    const tools = await prometheusFolder();
    const text = await textAt(`http://${service.address}/metrics`);
    // The linter has objections to the names of prom-client's own metrics.
    const input = text.slice(text.indexOf("# HELP quorate_"));
    execFileSync(join(tools, "promtool"), ["check", "metrics"], { input });

    const config = {
      global: { scrape_interval: "1s" },
      rule_files: [join(root, "examples/deploy/prometheus-alerts.yaml")],
      scrape_configs: [{ job_name: "shop", static_configs: [{ targets: [service.address] }] }],
    };
    writeFileSync(join(folder, "prometheus.yml"), JSON.stringify(config));
    const address = `127.0.0.1:${(await freePorts(1)).join()}`;
    processes.start(
      join(tools, "prometheus"),
      [
        "--config.file=prometheus.yml",
        "--storage.tsdb.path=series",
        `--web.listen-address=${address}`,
      ],
      { cwd: folder },
    );
    const expected = [
      "process_cpu_seconds_total > 0",
      'quorate_call_seconds_count{method="put"} == 2',
      'quorate_lock_wait_seconds_count{outcome="acquired"} == 2',
      'quorate_rate_limit_decisions_total{decision="refused"} == 1',
      role === "a client" ? "absent(quorate_leader)" : "quorate_disk_sync_seconds_count > 0",
    ];
    for (const query of expected) {
      const url = `http://${address}/api/v1/query?${new URLSearchParams({ query }).toString()}`;
      await until(query, async () => (await textAt(url)).includes('"value"'));
    }
  },
);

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
