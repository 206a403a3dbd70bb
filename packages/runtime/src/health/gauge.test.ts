import { expect, test } from "vitest";
import { Gauge, memoryMs, noFigure, periodMs } from "./gauge.ts";

/**
 * A gauge that has had fifty measurements in each period. A period's list of times is repeated to fill it.
 */
function gaugeOf(periods: readonly (readonly number[])[]): Gauge {
  const gauge = new Gauge();
  for (const [place, times] of periods.entries()) {
    for (let step = 0; step < 50; step++) {
      gauge.add(times[step % times.length] ?? 0, place * periodMs + 100 * step);
    }
  }
  return gauge;
}

const lossy = [2, 2, 2, 2, 200];

test.each([
  ["three slow periods", [[2], [300], [300], [300]], 300, 300],
  ["a slow period at the end", [[3], [3], [300]], 3, 300],
  ["a slow period at the beginning", [[300], [3], [3]], 3, 102],
  ["lost packets", [lossy, lossy, lossy], 200, 200],
])("the figure after %s", (_, periods, lowMs, highMs) => {
  expect(gaugeOf(periods).figure(periods.length * periodMs)).toEqual({ lowMs, highMs });
});

test("a figure of only two periods is unknown", () => {
  const figure = gaugeOf([[300], [300]]).figure(2 * periodMs);
  expect(figure).toEqual({ lowMs: 0, highMs: 300, isUnknown: true });
});

test("a stall weighs as much as it lasts, although it is only one measurement", () => {
  const gauge = new Gauge();
  for (let now = 0; now < 20_000; now += 100) {
    if (now % 2000 === 0) gauge.add(700, now);
    else if (now % 2000 <= 1200) gauge.add(1, now);
  }
  expect(gauge.figure(20_000).lowMs).toBeGreaterThan(200);
});

const stalling = [...Array.from({ length: 48 }, () => 2), 900, 300];

test("slowness that begins late in a period counts from that period on", () => {
  const late = [...Array.from({ length: 49 }, () => 2), 3000];
  const figure = gaugeOf([[2], late, [3000], [3000]]).resourceFigure(4 * periodMs);
  expect(figure.lowMs).toBeGreaterThan(50);
  expect(figure.steadyMs).toBeUndefined();
});

test("a lone stall in an idle period does not turn the stalls before it into steady slowness", () => {
  const gauge = gaugeOf([[2], stalling]);
  gauge.add(1500, 2.5 * periodMs);
  for (const [step, ms] of stalling.entries()) gauge.add(ms, 3 * periodMs + 100 * step);
  expect(gauge.resourceFigure(4 * periodMs).steadyMs).toBe(2);
});

test.each([
  ["steady slowness", [[2], [300], [300], [300], [300]], 300, 1],
  ["a stall in each period", [stalling, stalling, stalling], 2, 3],
])("stalls are told apart, given %s", (_, periods, steadyMs, stallCount) => {
  const figure = gaugeOf(periods).resourceFigure(periods.length * periodMs);
  expect([figure.steadyMs ?? figure.lowMs, figure.stallCount]).toEqual([steadyMs, stallCount]);
});

test.each([1, 40])("a stall counts once, although %i writes have met it", (writeCount) => {
  const gauge = gaugeOf([[2]]);
  for (let write = 0; write < writeCount; write++) {
    gauge.add(900, 2 * periodMs);
    // A write that began after the stall overtakes the others.
    gauge.add(2, 2 * periodMs);
  }
  expect(gauge.resourceFigure(2 * periodMs)).toMatchObject({ stallCount: 1, stalledMs: 900 });
});

test("three lone measurements do not show steady slowness, but more do", () => {
  const gauge = new Gauge();
  const steadyTimes = Array.from({ length: 8 }, (_, place) => {
    gauge.add(500, place * periodMs);
    const { lowMs, steadyMs = lowMs } = gauge.resourceFigure((place + 1) * periodMs);
    return steadyMs;
  });
  expect(steadyTimes).toEqual([0, 0, 0, 0, 0, 0, 500, 500]);
});

test("a time that was not measured lately is unknown", () => {
  const gauge = gaugeOf([[300], [300], [300]]);
  expect(gauge.figure(3 * periodMs + memoryMs)).toEqual({ lowMs: 300, highMs: 300 });
  expect(gauge.figure(3 * periodMs + memoryMs + 1)).toEqual(noFigure);
});

test("the fixed part of a time leaves out lost packets", () => {
  expect(gaugeOf([[150, 400]]).baseLatencyMs(periodMs)).toBe(150);
});
