import { readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { freePorts } from "@quorate/node";
import { expect, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { until } from "../../../node/test/until.ts";
import { startCommand } from "../command-process.ts";

interface SpanLine {
  readonly name: string;
  readonly attributes: Readonly<Record<string, unknown>>;
  readonly traceId: string;
  readonly parentId?: string;
}

const registration = pathToFileURL(resolve(import.meta.dirname, "register-tracing.mjs")).href;
const traceId = "0af7651916cd43dd8448eb211c80319c";
const parentId = "b7ad6b7169203331";

test("quorate serve goes on with the trace of a request, if a provider is registered", async () => {
  const directory = testProcesses().directory();
  const spans = join(directory, "spans");
  const [peer, http] = await freePorts(2);
  const node = startCommand(
    [
      ...["serve", "--id", "1", "--cluster", `1=127.0.0.1:${peer}`, "--tick-ms", "20"],
      ...["--segment-bytes", "65536"],
      ...["--http", `127.0.0.1:${http}`, "--data-dir", join(directory, "1"), "--exit-with-parent"],
    ],
    { ipc: true, env: { NODE_OPTIONS: `--import ${registration}`, SPANS: spans } },
  );
  const url = `http://127.0.0.1:${http}`;
  await until("it leads", async () => {
    const ready = await fetch(`${url}/readyz`).catch(() => undefined);
    return ready?.status === 200;
  });

  const headers = { traceparent: `00-${traceId}-${parentId}-01` };
  const put = await fetch(`${url}/v1/kv/a`, { method: "PUT", body: "1", headers });
  expect(put.status).toBe(200);
  const { index } = (await put.json()) as { readonly index: number };
  expect((await fetch(`${url}/v1/kv/a`, { headers })).status).toBe(200);
  expect((await fetch(`${url}/v1/kv/a`)).status).toBe(200);
  node.signal("SIGTERM");
  expect((await node.exited).status).toBe(0);

  const lines = (await readFile(spans, "utf8")).trimEnd().split("\n");
  const made = lines.map((line) => JSON.parse(line) as SpanLine);
  const named = (name: string): readonly SpanLine[] => made.filter((span) => span.name === name);
  expect(named("quorate.propose")).toMatchObject([
    {
      traceId,
      parentId,
      attributes: { "quorate.node": 1, "quorate.term": 1, "quorate.index": index },
    },
  ]);
  // The others are the read without a trace, and those of /readyz.
  const reads = named("quorate.read");
  const known = reads.filter((span) => span.traceId === traceId);
  expect(known).toMatchObject([{ parentId }]);
  expect(reads.length).toBeGreaterThan(2);
  expect(named("quorate.election")).toMatchObject([{ attributes: { "quorate.role": "leader" } }]);
});
