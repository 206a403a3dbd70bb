import type { FormingStatus } from "@quorate/runtime";
import { expect, onTestFinished, test } from "vitest";
import { createHttpServer, createInstanceHttpServer } from "../src/http/server.ts";
import { NodeMetrics } from "../src/metrics/node.ts";
import { MemoryReplica } from "./memory-replica.ts";

async function statusesAt(port: number, paths: readonly string[]): Promise<number[]> {
  const answers = await Promise.all(paths.map((path) => fetch(`http://127.0.0.1:${port}${path}`)));
  await Promise.all(answers.map((answer) => answer.text()));
  return answers.map(({ status }) => status);
}

test("an instance is alive at once, has a status with its replica, and data once it has joined", async () => {
  let waitsFor: string | undefined = "others";
  const server = createInstanceHttpServer({}, () => waitsFor);
  onTestFinished(() => server.close());
  const port = await server.listen("127.0.0.1", 0);
  const paths = [
    "/healthz",
    "/v1/status",
    "/readyz?consistency=local",
    "/v1/kv/a?consistency=local",
  ];
  expect(await statusesAt(port, paths)).toEqual([200, 503, 503, 503]);
  const put = await fetch(`http://127.0.0.1:${port}/v1/kv/a`, {
    method: "PUT",
    body: "x".repeat(200_000),
  });
  expect(put.headers.get("connection")).toBe("close");
  expect(await put.json()).toMatchObject({ code: "unavailable", outcome: "not-applied", waitsFor });
  server.attach(new MemoryReplica());
  expect(await statusesAt(port, paths)).toEqual([200, 200, 503, 503]);
  waitsFor = undefined;
  expect(await statusesAt(port, paths)).toEqual([200, 200, 200, 404]);
});

test("an instance without a replica reports that it has no leader and does not run, and no other figure", async () => {
  const metrics = new NodeMetrics();
  const server = createInstanceHttpServer(
    {},
    () => "others",
    () => metrics.text(),
  );
  onTestFinished(() => server.close());
  const answer = await fetch(`http://127.0.0.1:${await server.listen("127.0.0.1", 0)}/metrics`);
  const gauges = (await answer.text()).match(/^quorate_(?!\w+_(total|bucket|sum|count)\b).*/gm);
  expect(gauges).toEqual(['quorate_state{state="running"} 0', "quorate_leader 0"]);
});

test("an instance that is leaving still serves, but is not ready", async () => {
  const replica = new MemoryReplica();
  const forming = { phase: "joined", isLeaving: true, instances: [] } as unknown as FormingStatus;
  const status = { ...replica.status(), forming };
  replica.status = () => status;
  const server = createHttpServer(replica);
  onTestFinished(() => server.close());
  const port = await server.listen("127.0.0.1", 0);
  const paths = ["/healthz", "/readyz", "/readyz?consistency=local", "/v1/kv/a"];
  expect(await statusesAt(port, paths)).toEqual([200, 503, 503, 404]);
});
