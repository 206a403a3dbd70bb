import { connectStore } from "@quorate/client";
import { expect, onTestFinished, test } from "vitest";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { freeAddresses } from "../../node/test/tcp-nodes.ts";
import { hastenLooksAtJobs, unscheduledJob } from "../../node/test/unscheduled-job.ts";
import { until } from "../../node/test/until.ts";
import { createLog } from "../src/logging/log.ts";
import { operateNode } from "../src/serve/node.ts";

test("a server logs a job that no process schedules", async () => {
  hastenLooksAtJobs();
  const [own = ""] = await freeAddresses(1);
  const lines: string[] = [];
  const sink = { write: (line: string) => lines.push(line) };
  const log = createLog(1, { format: "json", level: "info" }, sink);
  const { promise: stopped, resolve: stop } = Promise.withResolvers<string>();
  const running = operateNode(
    {
      replica: { id: 1, cluster: { 1: own }, dataDir: await temporaryDirectory() },
      store: {},
      http: { address: { host: "127.0.0.1", port: 0 } },
      etcd: undefined,
      membership: () => Promise.resolve(undefined),
    },
    { log, stop: stopped, signal: new AbortController().signal, keepRecord: () => {} },
  );
  onTestFinished(async () => {
    stop("the test is over");
    await running;
  });
  const lineWith = (text: string) => lines.find((line) => line.includes(text));
  await until("it serves", () => lineWith("node 1 serves") !== undefined);
  const { http } = JSON.parse(lineWith("node 1 serves") ?? "") as { http: string };
  const store = await connectStore({ endpoints: [`http://${http}`], timeoutMs: 600_000 });
  await store.as("text").put(unscheduledJob.key, unscheduledJob.value);
  await store.close();
  await until("it warns", () => lineWith("no process schedules") !== undefined);
  expect(JSON.parse(lineWith("no process schedules") ?? "")).toMatchObject({
    level: "warn",
    message: expect.stringContaining('job "report"') as string,
  });
});
