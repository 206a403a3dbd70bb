import { storeOn } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { storePlatform } from "@quorate/node";
import { prefixRange } from "@quorate/store";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { runHere } from "../../cli/test/run-here.ts";
import { JobControls } from "../../coordinate/src/jobs/controls.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { until } from "../../node/test/until.ts";
import type { HttpServerOptions } from "../src/http/options.ts";
import { NodeMetrics } from "../src/metrics/node.ts";
import { GroupViewer } from "./group-viewer.ts";
import { shown } from "./served-store.ts";
import { control } from "./users.ts";

const jobs = "/v1/coordination/jobs";
const named = JSON.stringify({ name: "ré/port" });
const nasty = "\u001B[2J\u009B\u202E";

/** A member whose application has a job that has failed once, on request, and holds two locks. */
async function withFailure(options: HttpServerOptions = {}) {
  const node = await shown(options);
  const store = storeOn(storePlatform(), node.member);
  onTestFinished(() => store.close());
  const fail = (): never => {
    throw new Error(`no ${nasty} way`);
  };
  store.schedule("0 0 0 1 1 * 2999", "ré/port", fail, { onError: () => {} });
  await Promise.all([store.lock(`a${nasty}`), store.lock("b"), store.join("api", nasty)]);
  await until("it is scheduled", async () => (await store.jobs())[0]?.processes.length === 1);
  await store.runJob("ré/port");
  await until("it has failed", async () => (await store.jobs())[0]?.last !== undefined);
  return { ...node, store };
}

test("a failing job is a finding and a metric of a node that stays ready", async () => {
  const metrics = new NodeMetrics();
  const node = await withFailure({ metrics: (status) => metrics.text(status) });
  const opened = { raw: node.member, status: () => node.member.status() };
  metrics.watch(node.replica, opened);
  const failing = { code: "job_failing", severity: "warning", subject: "ré/port" };
  expect((await node.ask("GET /v1/status")).json["findings"]).toMatchObject([failing]);
  const viewer = await GroupViewer.open(node);
  await viewer.sees("an update", () => true);
  expect(viewer.updates[0]?.findings).toMatchObject([failing]);
  expect((await node.ask("GET /readyz")).status).toBe(200);
  const { text } = await node.ask("GET /metrics");
  expect(text).toContain("\nquorate_jobs 1\n");
  expect(text).toContain('quorate_job_findings{code="job_failing"} 1\n');
  expect(text).toContain('quorate_job_findings{code="job_stuck"} 0\n');
});

test("lists come in pages, and jobs are steered, over HTTP", async () => {
  const { ask } = await withFailure();
  const first = (await ask("GET /v1/coordination/locks?limit=1")).json;
  const holders = [{ process: expect.stringMatching(`:${process.pid}$`) as unknown }];
  expect(first).toMatchObject({ more: true, items: [{ name: `a${nasty}`, holders }] });
  const second = (await ask(`GET ${String(first["next"])}`)).json;
  expect(second).toMatchObject({ more: false, items: [{ name: "b" }] });
  expect((await ask(`GET ${jobs}?name=r%C3%A9/port`)).json["items"]).toMatchObject([
    { recent: [{ outcome: "failed", isManual: true }] },
  ]);
  expect((await ask(`POST ${jobs}/pause`, named)).json["job"]).toHaveProperty("pausedAt");
  expect((await ask(`POST ${jobs}/resume`, named)).json["job"]).toHaveProperty("nextSlot");
  const { slot, job } = (await ask(`POST ${jobs}/run`, named)).json;
  expect(job).toMatchObject({ requested: [slot] });
  const refused = await Promise.all([
    ask(`POST ${jobs}/forget`, named),
    ask(`POST ${jobs}/run`, '{"name":"other"}'),
    ask(`POST ${jobs}/run`, "{}"),
    ask(`POST ${jobs}/run`, named, { "content-type": "text/plain" }),
    ask(`POST ${jobs}/run`, named, { "idempotency-key": "once" }),
    ask(`GET ${jobs}/run`),
    ask(`GET ${jobs}?limit=1001`),
  ]);
  expect(refused.map(({ status }) => status)).toEqual([412, 404, 400, 415, 501, 405, 400]);
});

test("a request for a run that is repeated with its id runs the job once", async () => {
  const { ask, store } = await withFailure();
  const run = async (id: string) =>
    (await ask(`POST ${jobs}/run`, named, { "x-quorate-run-id": id })).json["slot"];
  const slot = await run("a");
  await until("it has run", async () => (await store.jobs())[0]?.last?.slot === slot);
  expect(await run("b")).not.toBe(slot);
  expect(await run("a")).toBe(slot);
});

longTest("the commands show and steer all that, and let no control character through", async () => {
  const { url } = await withFailure();
  const say = async (...words: string[]): Promise<string> => {
    const { exit, stdout, stderr } = await runHere([...words, "--endpoints", url]);
    for (const part of ["\u001B[2J", "\u009B", "\u202E"]) {
      expect(stdout + stderr).not.toContain(part);
    }
    return `${exit.status} ${stdout}${stderr}`.trimEnd();
  };
  expect(await say("status")).toMatch(/job_failing: Job "ré\/port" has failed.*no \\u001b/);
  expect(await say("jobs", "run", "ré/port", "--wait-ms", "60000")).toMatch(/^1 .* failed on /);
  expect(await say("jobs", "ré/port")).toMatch(/last .* on request.*\n {2}earlier .* way/);
  expect(await say("jobs", "pause", "ré/port")).toBe("0 ré/port is paused");
  expect(await say("jobs")).toContain("paused since");
  expect(await say("jobs", "resume", "ré/port", "--json")).toContain('"nextSlot"');
  expect(await say("jobs", "forget", "ré/port")).toMatch(/^6 .*is still scheduled/);
  expect(await say("jobs", "pause", "other")).toMatch(/^1 .*is unknown/);
  expect(await say("jobs", "pause")).toMatch(/^1 .*give a name/);
  expect(await say("jobs", "stop", "other")).toMatch(/^2 /);
  expect(await say("locks", "b")).toMatch(/^0 b\n {2}holds {2}.*:\d+ since 20.*, fence \d+$/);
  expect(await say("locks", "--limit", "1")).toMatch(/^0 \$'a\\x1b[^]*there are more than 1/);
  expect(await say("locks", "c")).toMatch(/^1 /);
  expect(await say("locks", "--json")).toContain('"holderCount":1');
  expect(await say("leaders")).toBe("0 none");
  // Once a run has been requested, a read that fails must not make the command look safe to repeat.
  using _reading = vi
    .spyOn(JobControls.prototype, "status")
    .mockRejectedValue(new RaftError("unavailable", ""));
  expect(await say("jobs", "run", "ré/port", "--wait-ms", "60000")).toMatch(/^4 /);
  expect(await say("presence")).toMatch(/^0 api\n {2}[\da-f]{16} .*:\d+ since/);
  expect(await say("leases")).toContain("of 10000 ms left");
});

longTest("a token that only reads lists jobs, and changes none", async () => {
  const token = "r".repeat(32);
  const files = await SecretFiles.create();
  const { ask } = await withFailure({
    tokenFile: await files.write("tokens", `${token} read-only\n`),
  });
  const headers = { authorization: `Bearer ${token}` };
  expect((await ask(`GET ${jobs}`)).status).toBe(401);
  expect((await ask(`GET ${jobs}`, undefined, headers)).status).toBe(200);
  expect((await ask(`POST ${jobs}/pause`, named, headers)).status).toBe(403);
});

longTest("with users, a job needs the rights to its keys, and the status names none", async () => {
  const node = await withFailure();
  await control(node.member);
  const permission = { ...prefixRange("_quorate/jobs/r%C3%A9%2Fport/"), may: "both" } as const;
  await node.member.administer({ kind: "permit", role: "a", permission });
  const as = (user: string) => ({ authorization: `Basic ${btoa(`${user}:secret`)}` });
  const statuses = async (line: string, body?: string): Promise<number[]> => {
    const answers = ["bob", "ann", "root"].map((user) => node.ask(line, body, as(user)));
    return (await Promise.all(answers)).map(({ status }) => status);
  };
  const { text } = await node.ask("GET /v1/status");
  expect(text).toContain("1 job has failed");
  expect(text).not.toContain("ré/port");
  for (const user of ["ann", "root"]) {
    const { findings } = await (await GroupViewer.open(node, as(user))).sees("one", () => true);
    expect(findings[0]?.message.includes("ré/port")).toBe(user === "root");
  }
  expect(await statuses(`GET ${jobs}`)).toEqual([403, 403, 200]);
  expect(await statuses(`GET ${jobs}?name=r%C3%A9/port`)).toEqual([403, 200, 200]);
  expect(await statuses(`POST ${jobs}/pause`, named)).toEqual([403, 200, 200]);
  expect(await statuses("GET /v1/coordination/locks")).toEqual([403, 403, 200]);
});
