// What a caller can make a handler do by asking for much, and by reading slowly.
import { setImmediate as nextIteration } from "node:timers/promises";
import { progressHeader, resultBytesMax } from "@quorate/client/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { connect } from "../../../client/src/connect.ts";
import { testGroup } from "../../src/test-group/test-group.ts";
import { replicated } from "../../src/typed/replicated.ts";

const url = "http://localhost";
const mebi = 2 ** 20;
const onRun = vi.fn<() => void>();

const site = replicated({
  initial: () => ({ note: "old" }),
  commands: { write: (state, note: string) => (state.note = note) },
  queries: {
    note: (state) => state.note,
    page(_state, bytes: number) {
      onRun();
      return new Uint8Array(bytes);
    },
  },
  schemas: { write: [z.string()], note: [], page: [z.number()] },
});

async function member() {
  const group = await testGroup({ stateMachine: site });
  onTestFinished(() => group.close());
  onRun.mockReset();
  const handler = site.handler(group.replicas[0], { access: (_) => "ann" });
  const send: typeof fetch = (target, init) => handler.fetch(new Request(target, init));
  const post = (path: string, body: object) =>
    send(url + path, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
  return { post, client: connect<typeof site>(url, { fetch: send, timeoutMs: 60_000 }) };
}

function batchOf(count: number, bytes: number, headers: object) {
  const request = {
    method: "POST",
    path: "/v1/query/page",
    headers: { ...headers, "x-quorate-timeout-ms": "60000" },
    body: JSON.stringify({ args: [bytes] }),
  };
  return { requests: Array.from({ length: count }, () => request) };
}

const kinds = [{}, { [progressHeader]: "1" }];

test.for(kinds)(
  "the queries of a batch wait for its reader, with the headers %o",
  async (headers) => {
    const { post, client } = await member();
    const response = await post("/v1/batch", batchOf(40, mebi / 4, headers));
    for (let count = 0; count < 10; count++) await client.note();
    expect(onRun.mock.calls.length).toBeLessThan(5);
    expect((await response.text()).match(/"status":200/g)).toHaveLength(40);
  },
);

test.for(kinds)(
  "the event loop turns between the queries of a batch, with the headers %o",
  async (headers) => {
    const { post } = await member();
    let [runningCount, mostCount] = [0, 0];
    onRun.mockImplementation(() => {
      mostCount = Math.max(mostCount, ++runningCount);
      setImmediate(() => runningCount--);
      for (const endMs = performance.now() + 5; performance.now() < endMs;);
    });
    await (await post("/v1/batch", batchOf(40, 1, headers))).text();
    expect(onRun).toHaveBeenCalledTimes(40);
    expect(mostCount).toBeLessThan(3);
  },
);

longTest(
  "an answer that is too large for a batch arrives by itself, and so do those beside it",
  async () => {
    const { client } = await member();
    const bytes = (resultBytesMax / 4) * 3;
    // A client that asks again and again gets an error.
    onRun.mockImplementation(() => expect(onRun.mock.calls.length).toBeLessThan(6));
    const notes = () => Array.from({ length: 5 }, () => client.note());
    const [before, page, after] = [notes(), client.page(bytes), notes()];
    expect((await page).length).toBe(bytes);
    expect(new Set(await Promise.all([...before, ...after]))).toEqual(new Set(["old"]));
  },
);

longTest("a reader cannot put off the next check of its access by reading slowly", async () => {
  const { post, client } = await member();
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  const clock = vi.spyOn(performance, "now").mockImplementation(() => now() + skippedMs);
  onTestFinished(() => clock.mockRestore());
  const calls = [{ name: "note" }, { name: "page", args: [16 * mebi] }];
  const { body } = await post("/v1/watch", { calls });
  let text = "";
  for await (const chunk of body ?? []) {
    text += Buffer.from(chunk).toString().replaceAll("AAAA", "");
    await nextIteration();
    if (skippedMs < 100_000 && (skippedMs += 500) === 100_000) await client.write("new");
    if (text.includes('"new"')) break;
  }
  expect(text).toContain('{"result":"old"}');
  expect(text).not.toContain('"new"');
  // The first answers arrive whole, and the client is told to ask again.
  expect(text).toMatch(/id: 1\ndata: .*"}\n\n[^]*event: end\n[^]*"code":"unavailable"/);
});
