import { afterEach, expect, test, vi } from "vitest";
import { follow, watchedRange } from "./follow.ts";

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test("watchedRange has the page and the chosen key", () => {
  const range = (key: string, more: boolean) => {
    const entry = { key: "p/m", value: "", createRevision: 1, modRevision: 1, version: 1 };
    const rows = [{ folder: undefined, entry, count: 1 }];
    const place = { prefix: "p/", from: "p/f", key };
    return Object.values(
      watchedRange({ place, page: { revision: 1, rows, more }, entry: undefined }),
    );
  };
  expect([range("", true), range("", false), range("a", true), range("z", false)]).toEqual([
    ["p/f", "p/m\0"],
    ["p/f", "p0"],
    ["a", "p/m\0"],
    ["p/f", "z\0"],
  ]);
});

/** Follows for `ms` a node whose revision grows by 1000 from list to list, and whose watches are `watch`. */
async function followFor(ms: number, watch: (signal: AbortSignal) => Response) {
  vi.useFakeTimers();
  const seen = { revisions: [] as number[], failures: [] as string[], starts: [] as number[] };
  const signals: AbortSignal[] = [];
  vi.stubGlobal("fetch", async (path: string, { signal }: { signal: AbortSignal }) => {
    signals.push(signal);
    const start = /fromRevision=(\d+)/.exec(path)?.[1];
    if (start === undefined) {
      return Response.json({
        revision: 1000 * (seen.revisions.length + 1),
        entries: [],
        more: false,
      });
    }
    seen.starts.push(Number(start));
    return watch(signal);
  });
  const end = new AbortController();
  const ended = follow(
    { prefix: "", from: "", key: "" },
    {
      sight: ({ page }) => seen.revisions.push(page.revision),
      failure: ({ code }) => seen.failures.push(code),
    },
    end.signal,
  );
  await vi.advanceTimersByTimeAsync(ms);
  end.abort();
  await ended;
  expect([signals.every(({ aborted }) => aborted), vi.getTimerCount()]).toEqual([true, 0]);
  return seen;
}

test("follow looks twice a second however much changes, and watches from each look", async () => {
  const seen = await followFor(1200, () => new Response("data: {}\n\n".repeat(1000)));
  expect(seen).toEqual({ revisions: [1000, 2000, 3000], starts: [1001, 2001, 3001], failures: [] });
});

test("follow looks again after a compaction, without complaint", async () => {
  const compacted = { code: "compacted", message: "", outcome: "not-applied" };
  const seen = await followFor(600, () => Response.json(compacted, { status: 410 }));
  expect([seen.revisions, seen.failures]).toEqual([[1000, 2000], []]);
});

test("follow leaves a watch that has fallen silent", async () => {
  const silent = (signal: AbortSignal) =>
    new Response(
      new ReadableStream({
        start: (stream) => signal.addEventListener("abort", () => stream.error()),
      }),
    );
  const seen = await followFor(16_000, silent);
  expect([seen.revisions, seen.failures]).toEqual([[1000, 2000], ["no_answer"]]);
});

test("follow backs off from a proxy's errors, and gives up when it is denied access", async () => {
  const { failures } = await followFor(60_000, () => new Response("<html>", { status: 502 }));
  expect(new Set(failures)).toEqual(new Set(["bad_answer"]));
  expect(failures.length).toBeGreaterThan(15);
  expect(failures.length).toBeLessThan(35);
  const denied = await followFor(60_000, () => new Response("", { status: 401 }));
  expect(denied.failures).toHaveLength(1);
});
