import type { ReportedEvent } from "@quorate/runtime";
import { expect, test } from "vitest";
import { historyOf, member, update } from "../../test/updates.ts";
import { eventCountMax, sampleSpanMs, withUpdate } from "./history.ts";
import { seriesOf } from "./series.ts";

const event = (atMs: number, text = "x"): ReportedEvent => ({
  atMs,
  kind: "role-changed",
  severity: "info",
  text,
});
const sample = (second: number) => ({ atMs: second * 1000, appliedCount: second });

test("withUpdate keeps only so much, however terms and members change", () => {
  let history = historyOf(update(0, member(1, 0)));
  for (let n = 1; n <= 400; n++) {
    const news = {
      samples: [sample(n)],
      events: [event(n * 1000)],
      status: { last: { term: n, index: n } },
    };
    history = withUpdate(
      history,
      update(n * 1000, member(1, n, news), member(n + 1, n, news)),
      false,
    );
  }
  expect([...history.samples.keys()]).toEqual([1, 401]);
  expect(history.samples.get(1)).toHaveLength(sampleSpanMs / 1000 + 1);
  expect(history.events).toHaveLength(eventCountMax);
  expect(history.events[0]?.atMs).toBe(400_000);
  expect([history.commits.length, history.termStarts.size]).toEqual([32, 1]);
});

test("withUpdate shows once what a new stream tells again, and keeps what a restarted node forgot", () => {
  const before = historyOf(
    update(
      9000,
      member(1, 1, { samples: [sample(7), sample(8)], events: [event(2000, "forgotten")] }),
      member(2, 1, { samples: [sample(7), sample(8)], events: [event(5000, "told twice")] }),
    ),
  );
  const again = update(
    20_000,
    member(1, 1, { samples: [sample(19)], events: [event(18_000, "new")] }),
    member(2, 1, { samples: [7, 8, 9].map(sample), events: [event(5003, "told twice")] }),
  );
  const { events, samples } = withUpdate(before, again, true);
  expect(events.map(({ text }) => text)).toEqual(["new", "told twice", "forgotten"]);
  expect([...samples.values()]).toEqual([[7, 8, 19].map(sample), [7, 8, 9].map(sample)]);
});

test.each([{ clusterId: "other" }, { reporter: 2 }, { atMs: 1000 }])(
  "withUpdate begins anew after %o",
  (change) => {
    const before = historyOf(update(9000, member(1, 50, { events: [event(1)] })));
    const after = withUpdate(before, { ...update(10_000, member(1, 3)), ...change }, true);
    expect([after.events, after.commits.map(({ index }) => index)]).toEqual([[], [3]]);
  },
);

test("seriesOf covers one to five minutes, and leaves gaps where a member has no sample", () => {
  const young = seriesOf(
    historyOf(update(1_000_400, member(1, 1, { samples: [997, 999].map(sample) }))),
  );
  expect([young.times[0], young.times.at(-1)]).toEqual([940, 999]);
  expect(young.lines[0]?.samples.slice(-3)).toEqual([sample(997), undefined, sample(999)]);
  const old = seriesOf(
    historyOf(update(1_000_000, member(1, 1, { samples: [600, 700].map(sample) }))),
  );
  expect(old.times).toHaveLength(300);
});
