import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { connectStore } from "@quorate/client";
import { freePorts, lockDirectory } from "@quorate/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { runTool } from "../../../scripts/child.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { longTest } from "../../../scripts/suite/effort.ts";
import { runHere } from "../../cli/test/run-here.ts";
import { until } from "../../node/test/until.ts";
import { claimWaitMs, defaultStore, tryDefaultStore } from "../src/default-store.ts";
import { schedule } from "../src/schedule.ts";
import { shared } from "../src/shared.ts";

/** The path of a service of the examples. One for NestJS is compiled first, as their README says. */
async function service(name: string): Promise<string> {
  const folder = "examples/services";
  if (!name.startsWith("nest")) return `../../../${folder}/${name}.ts`;
  expect(await runTool("tsc", ["--project", folder])).toMatchObject({ ok: true, output: "" });
  return `../../../${folder}/dist/${name}.js`;
}

/** Sets the variables for a group on this machine, and starts programs with them. */
async function machine(size = 3) {
  const [port = 0, ...ports] = await freePorts(4);
  const addresses = ports.map((each) => `127.0.0.1:${each}`);
  const processes = testProcesses();
  const directory = processes.directory();
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("QUORATE_CLUSTER", addresses.slice(0, size).join());
  vi.stubEnv("QUORATE_DATA_DIR", directory);
  const start = (path: string, env: Record<string, string> = {}, ...args: string[]) =>
    processes.node([new URL(path, import.meta.url), ...args], { env, input: "open" });
  const numbers = (pattern = /report (\d+)/g): number[] =>
    processes.all.flatMap(({ output }) =>
      [...output.matchAll(pattern)].map((match) => Number(match[1])),
    );
  return { port, url: `http://127.0.0.1:${port}`, addresses, start, numbers };
}

longTest(
  "three with clocks 30 s apart start each slot once, and retry that of a killed one",
  async () => {
    const { port, url, start, numbers } = await machine();
    const right = start("scheduler.mjs", { TZ: "UTC" }, "0");
    const ahead = start("scheduler.mjs", { TZ: "Asia/Kolkata" }, "30000");
    start("scheduler.mjs", { TZ: "America/New_York", QUORATE_HTTP: `127.0.0.1:${port}` }, "-30000");
    const store = await connectStore({ endpoints: [url], timeoutMs: 30_000 });
    onTestFinished(() => store.close());
    await until("all three take part", async () => (await store.jobs())[0]?.processes.length === 3);
    const since = Date.now();
    await until("the middle clock rules", () => numbers().some((slot) => slot > since));
    right.signal("SIGUSR2");
    await until("a run hangs", () => right.output.includes("hangs"));
    right.signal("SIGKILL");
    const [hung = 0] = numbers(/(\d+) hangs/g);
    await until("another retries it", () => numbers(/retry (\d+)/g).includes(hung));
    start("scheduler.mjs", {}, "0");
    const later = [1, 2, 3, 4].map((second) => hung + second * 1000);
    // If a process stalls for longer than `ttlMs` just after it has claimed a slot, only the retry runs.
    const hasRun = (slot: number): boolean => numbers(/(?:report|retry) (\d+)/g).includes(slot);
    await until("no later slot is left out", () => later.every(hasRun));
    expect(numbers(), ahead.output).toEqual([...new Set(numbers())]);
    const retried = numbers(/retry (\d+)/g);
    expect(retried).toEqual([...new Set(retried)]);
    const { stdout } = await runHere(["jobs", "--endpoints", url]);
    expect(stdout).toMatch(/^report: (\* ){6}\(UTC\)\n[^]*succeeded on .*: "done"\n[^]*next +20/);
    const json = await runHere(["jobs", "--json", "--endpoints", url]);
    expect(JSON.parse(json.stdout)).toMatchObject({ name: "report", last: { result: "done" } });
  },
);

longTest(
  "a broken process that is the first to claim leaves retries and slots to another",
  async () => {
    const { start } = await machine(2);
    const broken = start("scheduler.mjs", {}, "200", "fails");
    const sound = start("scheduler.mjs", {}, "0");
    const slotsOf = ({ output }: typeof sound, kind: string): number[] =>
      [...output.matchAll(new RegExp(`${kind} (\\d+)`, "g"))].map((match) => Number(match[1]));
    await until("the other retries a failed slot, and then runs the next three", () =>
      slotsOf(broken, "report").some(
        (slot) =>
          slotsOf(sound, "retry").includes(slot) &&
          [1000, 2000, 3000].every((ms) => slotsOf(sound, "report").includes(slot + ms)),
      ),
    );
  },
);

longTest(
  "a client runs jobs too, and the data of a group of one is refused to a larger one",
  async () => {
    const { port, url, addresses, start, numbers } = await machine(1);
    vi.stubEnv("QUORATE_HTTP", `127.0.0.1:${port}`);
    const store = await defaultStore();
    onTestFinished(() => store.close());
    expect(await defaultStore()).toBe(store);
    start("scheduler.mjs", { QUORATE_CLUSTER: "", QUORATE_ENDPOINTS: url }, "0");
    await until("the client runs a slot", () => numbers().length > 0);
    const metrics = async (): Promise<string> => (await fetch(`${url}/metrics`)).text();
    expect(await metrics()).toMatch(
      /^quorate_jobs 1\n[^]*^quorate_job_findings\{code="job_failing/m,
    );
    await store.put("counted", 1);
    expect(await metrics()).toMatch(/^quorate_applied_commands_total [1-9]/m);
    await store.close();
    vi.stubEnv("QUORATE_CLUSTER", addresses.join());
    await expect(defaultStore()).rejects.toThrow(/belongs to a group of one/);
  },
);

test("schedule throws at once if it is called wrongly, or no group is named", async () => {
  await machine(0);
  vi.stubEnv("QUORATE_ENDPOINTS", "");
  const call = schedule as (...args: unknown[]) => unknown;
  expect(() => call("* * * * *", () => {})).toThrow(/a name and a function/);
  expect(() => call("* * * * *", "a", () => {}, { noOverlap: true })).toThrow(/overlap/);
  expect(() => call("* * * * *", "a", () => {})).toThrow(/QUORATE_DISCOVER=local/);
});

longTest("many jobs whose store cannot be opened print that once, and stop at once", async () => {
  await machine(1);
  vi.stubEnv("QUORATE_DATA_DIR", fileURLToPath(import.meta.url));
  using printed = vi.spyOn(console, "error").mockImplementation(() => {});
  const onError = vi.fn<() => void>();
  const jobs = ["a", "b", "c"].map((name) => schedule("* * * * *", name, () => {}));
  jobs.push(schedule("* * * * *", "d", () => {}, { onError }));
  await until("it has failed", () => onError.mock.calls.length > 0);
  await Promise.all(jobs.map((job) => job.stop()));
  expect(printed).toHaveBeenCalledOnce();
});

longTest("the fastify example reports once, and ends in order", () => reportOnce("fastify"));
longTest("the nest example reports once, and ends in order", () => reportOnce("nest"));

async function reportOnce(name: string): Promise<void> {
  const { start, numbers } = await machine();
  const program = await service(name);
  const all = [1, 2, 3].map(() => start(program, { PORT: "0" }));
  await until("a report", () => numbers().length > 0);
  const reporter = all.find(({ output }) => /report \d/.test(output));
  reporter?.signal("SIGTERM");
  await reporter?.exited;
  const count = numbers().length;
  await until("the others go on", () => numbers().length > count);
  expect(numbers()).toEqual([...new Set(numbers())]);
  const retried = numbers(/retry (\d+)/g);
  expect(retried).toEqual([...new Set(retried)]);
}

longTest("node-cron runs each slot once, with clocks 2 s apart", () => claimOnce("node-cron"));
longTest("so does @nestjs/schedule", () => claimOnce("nest-cron"));

/** A module that sets the time of day of its process ahead. */
const skewed = (ms: number): string => `
  const Real = Date, now = () => Real.now() + ${ms};
  globalThis.Date = new Proxy(Real, {
    construct: (_, given) => new Real(...(given.length > 0 ? given : [now()])),
    get: (_, name) => (name === "now" ? now : Real[name]),
  });`;

async function claimOnce(name: string): Promise<void> {
  const { port, url, start, numbers } = await machine();
  const program = await service(name);
  for (const ms of [-1000, 0, 1000]) {
    const agent = `--import=data:text/javascript,${encodeURIComponent(skewed(ms))}`;
    start(program, {
      NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} ${agent}`,
      ...(ms === 0 && { QUORATE_HTTP: `127.0.0.1:${port}` }),
    });
  }
  const store = await connectStore({ endpoints: [url], timeoutMs: 30_000, onError() {} });
  onTestFinished(() => store.close());
  const claims = await store.mirror<number>("cron/");
  await until("all three ask for a slot", () => [...claims.values()].includes(3));
  await until("one runs", () => numbers().length > 0);
  const runCount = numbers().length;
  expect(runCount).toBeLessThanOrEqual(await store.count("cron/"));
}

longTest("the API example's workers share a limit, also with a replacement", async () => {
  const { port, url, start, numbers } = await machine();
  start(await service("api"), { PORT: `${port}`, WINDOW_MS: "3600000", QUORATE_CLUSTER: "" });
  const workers = (): number[] => numbers(/(\d+) listens/g);
  const ask = async (path = "", init: RequestInit = {}): Promise<number> =>
    (await fetch(url + path, { ...init, headers: { connection: "close" } })).status;
  await until("three listen", () => workers().length === 3);
  await until(
    "the limit is set",
    async () => (await ask("/limit", { method: "PUT", body: "4" })) === 200,
  );
  expect([await ask(), await ask(), await ask()]).toEqual([200, 200, 200]);
  for (const pid of workers().slice(0, 1)) process.kill(pid, "SIGKILL");
  await until("another listens", () => workers().length === 4);
  expect([await ask(), await ask(), await ask()]).toEqual([200, 429, 429]);
});

longTest(
  "a job that is loaded again replaces itself, and another with its name is refused",
  async () => {
    await machine(1);
    const told: string[] = [];
    const store = await defaultStore({ onError: (error) => told.push(error.message) });
    onTestFinished(() => void (shared.warn = undefined));
    onTestFinished(() => store.close());
    const runs: number[] = [];
    const load = (count: number) => schedule("* * * * * *", "a", () => void runs.push(count));
    load(1);
    expect(() => load(2)).toThrow(/scheduled already/);
    await Promise.resolve();
    expect(() => schedule("* * * * * *", "a", () => {})).toThrow(/scheduled already/);
    load(3);
    expect(told).toEqual([expect.stringMatching(/"a" was scheduled again/)]);
    await until("it runs", () => runs.length > 0);
    expect(runs[0]).toBe(3);
  },
);

longTest("a process that has long stood by says so once, for all its jobs", async () => {
  await machine(1);
  const taken = join(process.env["QUORATE_DATA_DIR"] ?? "", "1");
  await mkdir(taken);
  const lock = await lockDirectory(taken);
  onTestFinished(() => lock.release());
  const told: unknown[] = [];
  shared.warn = (error) => told.push(String(error));
  onTestFinished(() => void Object.assign(shared, { warn: undefined, standsBy: false }));
  const jobs = ["a", "b"].map((name) => schedule("* * * * * *", name, () => {}));
  await tryDefaultStore().catch(() => {});
  expect(told).toEqual([]);
  const now = performance.now.bind(performance);
  using _later = vi.spyOn(performance, "now").mockImplementation(() => now() + claimWaitMs);
  await until("it says so", () => told.length > 0);
  await Promise.all(jobs.map((job) => job.stop()));
  expect(told).toEqual([
    expect.stringMatching(/locked: this process runs no jobs until.*an address for each/),
  ]);
});
