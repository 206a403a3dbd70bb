// Live queries against a scripted server, on a clock that the test moves.
import { encodeData } from "@quorate/typed";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { connect, liveQuery, liveStatus } from "./connect.ts";

interface Rows {
  on(): unknown;
  watch(): { row(id: number): AsyncGenerator<number, void> };
}

interface Stream {
  readonly origin: string;
  readonly queryCount: number;
  isOpen: boolean;
  send(text: string): void;
  end(): void;
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers().unstubAllGlobals());

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const progress = (name: string) => `event: ${name}\ndata: {}\n\n`;

function answer(id: number, value: number): string {
  return `id: ${id}\ndata: {"data":"${encodeData([0, value]).toBase64()}"}\n\n`;
}

/** A client of two servers, which answer each query with `server.value` after `delayMs`. */
function scripted(delayMs = 10) {
  const streams: Stream[] = [];
  const server = {
    value: 1,
    beats: true,
    begin(stream: Stream): void {
      for (let id = 0; id < stream.queryCount; id++) stream.send(answer(id, server.value));
    },
  };
  const send: typeof fetch = async (url, init) => {
    const { origin, pathname } = new URL(url as string);
    if (pathname === "/readyz") return new Response("{}");
    const { calls } = JSON.parse(new TextDecoder().decode(init?.body as Uint8Array)) as {
      calls: unknown[];
    };
    let controller: ReadableStreamDefaultController<Uint8Array>;
    const body = new ReadableStream<Uint8Array>({ start: (given) => void (controller = given) });
    const stream: Stream = {
      origin,
      queryCount: calls.length,
      isOpen: true,
      send: (text) => void (stream.isOpen && controller.enqueue(new TextEncoder().encode(text))),
      end() {
        if (stream.isOpen) controller.close();
        stream.isOpen = false;
        clearInterval(beat);
      },
    };
    const beat = setInterval(() => server.beats && stream.send(":\n"), 1000);
    init?.signal?.addEventListener("abort", () => stream.end());
    streams.push(stream);
    await new Promise((resolve) => void setTimeout(resolve, delayMs));
    server.begin(stream);
    return new Response(body, { headers: { "content-type": "text/event-stream" } });
  };
  const client = connect<Rows>(["http://a.test", "http://b.test"], { fetch: send });
  function follow(id = 0) {
    const { subscribe, getSnapshot } = liveQuery(client, "row", id);
    const seen: ReturnType<typeof getSnapshot>[] = [];
    const leave = subscribe((snapshot) => seen.push(snapshot));
    onTestFinished(leave);
    return { now: getSnapshot, seen, leave };
  }
  const open = () => streams.filter(({ isOpen }) => isOpen);
  return { client, server, streams, open, follow };
}

test.for([10, 100])("starting queries delays no other, with answers after %i ms", async (ms) => {
  const { streams, open, follow } = scripted(ms);
  const rows = [];
  for (let id = 0; id < 200; id++) {
    rows.push(follow(id));
    await pass(40);
    expect(open().length).toBeLessThanOrEqual(3);
    expect(rows.slice(0, -6).filter((row) => !row.now().isCurrent)).toEqual([]);
  }
  await pass(3000);
  expect(open().map(({ queryCount }) => queryCount)).toEqual([200]);
  // Moving to another stream is no change.
  expect(new Set(rows.map(({ seen }) => seen.length))).toEqual(new Set([2]));
  // Repeating all queries for each new one would take 100 runs of each.
  expect(streams.reduce((sum, { queryCount }) => sum + queryCount, 0) / 200).toBeLessThan(15);
  for (const row of rows) row.leave();
  await pass(10);
  expect([open().length, vi.getTimerCount()]).toEqual([0, 0]);
});

test("a query that is slow to start holds up neither earlier nor later ones", async () => {
  const { server, streams, follow } = scripted();
  const earlier = follow(1);
  await pass(100);
  vi.spyOn(server, "begin").mockImplementationOnce(() => {});
  const slow = follow(2);
  await pass(100);
  const later = follow(3);
  streams[0]?.send(answer(0, 2));
  await pass(100);
  expect([earlier, slow, later].map((row) => row.now().data)).toEqual([2, undefined, 1]);
});

test("a query hears nothing more from a stream that it has left", async () => {
  const { server, streams, follow } = scripted();
  const row = follow(1);
  await pass(100);
  follow(2);
  const [old] = streams as [Stream];
  // This connection lingers.
  old.end = () => {};
  server.value = 3;
  await pass(2000);
  old.send(answer(0, 2));
  await pass(100);
  expect(row.seen.map(({ data }) => data)).toEqual([undefined, 1, 3]);
});

test("a silent server is left, unless it has begun to run queries, and then after a minute", async () => {
  const { client, server, streams, follow } = scripted();
  const [row, status] = [follow(), liveStatus(client)];
  const state = () => [row.now().isCurrent, status.getSnapshot().isCurrent, streams.length];
  await pass(100);
  server.beats = false;
  streams[0]?.send(progress("begun"));
  await pass(30_000);
  expect(state()).toEqual([false, false, 1]);
  streams[0]?.send(progress("idle"));
  await pass(100);
  expect(state()).toEqual([true, true, 1]);
  await pass(5000);
  expect(state()).toEqual([true, true, 2]);
  streams[1]?.send(progress("begun"));
  await pass(66_000);
  expect(state()).toEqual([true, true, 3]);
});

test("a query stays current when its stream is renewed, unless that is slow", async () => {
  const { server, streams, follow } = scripted();
  const row = follow();
  await pass(100);
  streams[0]?.end();
  await pass(100);
  expect([row.seen.length, streams.length]).toEqual([2, 2]);
  server.begin = () => {};
  streams[1]?.end();
  await pass(5000);
  expect(row.now()).toEqual({ data: 1, error: undefined, isCurrent: false });
});

test.for(["is too long", "never arrives whole"])(
  "an answer that %s ends only its query",
  async (how) => {
    const { server, streams, follow } = scripted();
    const megabyte = "A".repeat(2 ** 20);
    server.begin = (stream) => {
      stream.send(answer(0, 1));
      if (stream.queryCount === 1) return;
      for (const part of ["i", "d: 1", '\ndata: {"data":"']) stream.send(part);
      if (how === "never arrives whole") stream.end();
      else for (let count = 0; count < 65; count++) stream.send(megabyte);
    };
    const [small, large] = [follow(1), follow(2)];
    await pass(20_000);
    expect(large.now()).toMatchObject({ error: { code: "too_large" }, isCurrent: false });
    expect(small.now()).toEqual({ data: 1, error: undefined, isCurrent: true });
    expect(streams).toHaveLength(how === "is too long" ? 2 : 6);
  },
);

test("a hidden tab holds no connection, and its first answer has no timeout until it is shown", async () => {
  const document = Object.assign(new EventTarget(), { hidden: true });
  vi.stubGlobal("document", document);
  async function setHidden(hidden: boolean): Promise<void> {
    Object.assign(document, { hidden }).dispatchEvent(new Event("visibilitychange"));
    await pass(100);
  }
  const { client, server, streams, open, follow } = scripted();
  const [row, loop] = [follow(), client.watch().row(1)];
  const first = loop.next();
  await pass(60_000);
  expect([streams.length, liveStatus(client).getSnapshot().isCurrent]).toEqual([0, false]);
  await setHidden(false);
  expect([(await first).value, row.now().isCurrent]).toEqual([1, true]);
  await setHidden(true);
  expect([open().length, row.now().isCurrent]).toEqual([0, false]);
  server.value = 2;
  await setHidden(false);
  expect(row.now()).toEqual({ data: 2, error: undefined, isCurrent: true });
  expect((await loop.next()).value).toBe(2);
  await loop.return();
});

test("subscribing twice in a row, as Strict Mode does, makes one request", async () => {
  const { client, streams } = scripted();
  const { subscribe, getSnapshot } = liveQuery(client, "row", 1);
  subscribe(() => {})();
  onTestFinished(subscribe(() => {}));
  await pass(100);
  expect([getSnapshot().data, streams.length]).toEqual([1, 1]);
});

test("a query beyond the limit of a client ends with an error", async () => {
  const { follow } = scripted();
  const rows = Array.from({ length: 257 }, (_, id) => follow(id));
  await pass(100);
  expect(rows.filter((row) => !row.now().isCurrent).map((row) => row.now())).toMatchObject([
    { error: { code: "busy" } },
  ]);
});
