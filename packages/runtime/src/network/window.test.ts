import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { SendWindow } from "./window.ts";

const kibi = 1024;

interface Path {
  readonly bytesPerMs: number;
  readonly roundTripMs: number;
  /** The sender reads confirmations only once in so many milliseconds. */
  readonly turnMs?: number;
}

/** Fills a window for 20 s on each path in turn, and measures the last 5 s. */
function flood(...paths: Path[]): { share: number; waitMs: number } {
  const window = new SendWindow({ bytesMin: 64 * kibi, bytesMax: 65_536 * kibi, intervalMs: 100 });
  const echoesAt: number[] = [];
  let [nowMs, freeAt, echo, share, waitMs] = [0, 0, 0, 0, 0];
  for (const { bytesPerMs, roundTripMs, turnMs = 1 } of paths) {
    [share, waitMs] = [0, 0];
    for (const endMs = nowMs + 20_000; nowMs < endMs; nowMs += turnMs) {
      while ((echoesAt[echo] ?? Infinity) <= nowMs) {
        window.onHeard(0, nowMs);
        window.onEcho(++echo, nowMs);
      }
      while (window.freeBytes > 0) {
        const bytes = Math.max(16 * kibi, Math.floor(window.bytes / 8));
        freeAt = Math.max(freeAt, nowMs) + bytes / bytesPerMs;
        window.onSent(echoesAt.push(freeAt + roundTripMs), bytes, nowMs);
        if (nowMs < endMs - 5000) continue;
        share += bytes / bytesPerMs / 5000;
        waitMs = Math.max(waitMs, freeAt - nowMs);
      }
    }
  }
  return { share, waitMs };
}

const near = { bytesPerMs: 25_000, roundTripMs: 1 };

test.for<[string, Path[]]>([
  ["narrow", [{ bytesPerMs: 500, roundTripMs: 20 }]],
  ["long and wide", [{ bytesPerMs: 100_000, roundTripMs: 300 }]],
  ["narrower than it was", [near, { ...near, bytesPerMs: 1000 }]],
  ["longer than it was", [near, { ...near, roundTripMs: 150 }]],
])("a link that is %s is used in full, and its queue stays short", ([, paths]) => {
  const { share, waitMs } = flood(...paths);
  expect(share).toBeGreaterThan(0.95);
  expect(waitMs).toBeLessThan(450);
});

test("a busy event loop is not taken for a narrow link", () => {
  expect(flood(near, { ...near, turnMs: 250 }).share).toBeGreaterThan(0.95);
});

test.for([1000, 2500, 12_500])(
  "two senders share a link of %i bytes a millisecond in each direction",
  (rate) => {
    const sides = [0, 3000].map((startMs) => ({
      startMs,
      window: new SendWindow({ bytesMin: 32 * kibi, bytesMax: 65_536 * kibi, intervalMs: 100 }),
      inbox: new Array<{ atMs: number; number: number; bytes: number }>(),
      freeAt: 0,
      share: 0,
      waitMs: 0,
    }));
    // Both have measured the round trip of the empty link.
    for (const { window } of sides) {
      window.onSent(0, 0, -20);
      window.onEcho(0, 0);
    }
    let count = 0;
    const turn = (place: number, nowMs: number): void => {
      const side = at(sides, place);
      const { window, inbox } = side;
      /** A frame without bytes is a confirmation. */
      const send = (number: number, bytes: number): void => {
        side.freeAt = Math.max(side.freeAt, nowMs) + bytes / rate;
        at(sides, 1 - place).inbox.push({ atMs: side.freeAt + 10, number, bytes });
        side.waitMs = Math.max(side.waitMs, side.freeAt - nowMs);
        if (nowMs >= 10_000) side.share += bytes / rate / 10_000;
      };
      for (const { number, bytes } of inbox.splice(
        0,
        inbox.findLastIndex(({ atMs }) => atMs <= nowMs) + 1,
      )) {
        window.onHeard(bytes, nowMs);
        if (bytes > 0) send(number, 0);
        else window.onEcho(number, nowMs);
      }
      if (nowMs < side.startMs) return;
      while (window.freeBytes > 0) {
        window.onSent(++count, 16 * kibi, nowMs);
        send(count, 16 * kibi);
      }
    };
    for (let nowMs = 0; nowMs < 20_000; nowMs += 2) for (const place of [0, 1]) turn(place, nowMs);
    expect(Math.min(...sides.map(({ share }) => share))).toBeGreaterThan(0.85);
    expect(Math.max(...sides.map(({ waitMs }) => waitMs))).toBeLessThan(600);
  },
);

/** Returns the window of a short path, after round trips of 400 ms with so many KiB in each direction. */
function windowAfter(trips: readonly (readonly [own: number, opposing: number])[]): number {
  const window = new SendWindow({ bytesMin: 32 * kibi, bytesMax: 65_536 * kibi, intervalMs: 100 });
  window.onSent(0, 100 * kibi, -10);
  window.onEcho(0, 0);
  let nowMs = 0;
  for (const [place, [own, opposing]] of trips.entries()) {
    window.onSent(place + 1, own * kibi, nowMs);
    for (let step = 0; step < 40; step++) window.onHeard((opposing * kibi) / 40, (nowMs += 10));
    window.onEcho(place + 1, nowMs);
  }
  return window.bytes;
}

test("a delay that stays when the data of both sides doubles is taken for distance", () => {
  const first = [100, 40] as const;
  expect(windowAfter([first, [200, 90]])).toBeGreaterThan(windowAfter([first]));
});

test("a delay that the peer's data explains is taken for a queue", () => {
  const first = [100, 40] as const;
  expect(windowAfter([first, [200, 40]])).toBeLessThan(windowAfter([first]));
});
