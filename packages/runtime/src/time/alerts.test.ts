import { expect, test } from "vitest";
import { type AlertOptions, Alerts, whenChanged } from "./alerts.ts";

test.each<[options: AlertOptions, notedAt: number[], warnedAt: number[]]>([
  [{}, [0, 1, 1e9], [0]],
  [{ afterCount: 3 }, [0, 1, 2, 3], [2]],
  [{ afterMs: 10 }, [5, 14, 15, 16], [15]],
  [{ afterMs: 10, gapMsMax: 4 }, [0, 100, 104, 105, 106], [106]],
  [{ clearsAfterMs: 10 }, [0, 9, 18, 28], [0, 28]],
  [{ afterCount: 2, clearsAfterMs: 10 }, [0, 10, 19, 20, 30, 31], [19, 31]],
  [{ afterCount: 2, pendingClearsAfterMs: 2 }, [0, 2, 3, 50, 51], [3]],
  [{ windowMs: 10 }, [0, 9, 10, 19, 25], [0, 10, 25]],
  [{ windowMs: 10, warningCountMax: 2 }, [0, 1, 2, 10, 11, 12], [0, 1, 10, 11]],
  [{ clearsAfterMs: 10, isPolled: true }, [0, 100], [0]],
])("under %j, notes at %j warn at %j", (options, notedAt, warnedAt) => {
  let now = 0;
  const alerts = new Alerts(options, { now: () => now });
  const warns = (at: number): boolean => {
    now = at;
    return alerts.note("disk");
  };
  expect(notedAt.filter(warns)).toEqual(warnedAt);
});

test.each<[options: AlertOptions, noted: string, warned: string]>([
  [{ keyCountMax: 2 }, "abacba", "abca"],
  [{ keyCountMax: 2, whenFull: "forget-idlest" }, "abacab", "abcb"],
  [{ keyCountMax: 2, whenFull: "forget-all" }, "abcb", "abcb"],
  [{ keyCountMax: 2, whenFull: "ignore-new" }, "abcab", "ab"],
  [whenChanged, "aabba", "aba"],
])("under %j, the keys %s warn of %s", (options, noted, warned) => {
  const alerts = new Alerts(options);
  expect(noted.split("").filter((key) => alerts.note(key))).toEqual(warned.split(""));
});

test("a sweep clears the conditions that polls have stopped finding", () => {
  let now = 0;
  const alerts = new Alerts({ clearsAfterMs: 10, isPolled: true }, { now: () => now });
  alerts.note("gone");
  alerts.note("lasting");
  now = 10;
  alerts.note("lasting");
  alerts.sweep();
  expect([alerts.note("gone"), alerts.note("lasting")]).toEqual([true, false]);
});

test("the counts of an alert can be read after its window has ended", () => {
  let now = 0;
  const alerts = new Alerts({ windowMs: 10 }, { now: () => now });
  alerts.note("disk");
  alerts.note("disk");
  now = 10;
  expect(alerts.has("disk")).toBe(false);
  expect(alerts.latest("disk")).toMatchObject({ noteCount: 2, warningCount: 1 });
});

test("clearPending keeps the alerts that have fired", () => {
  const alerts = new Alerts({ afterCount: 2 });
  alerts.note("firing", { afterCount: 1 });
  alerts.note("pending");
  alerts.clearPending();
  expect([alerts.has("firing"), alerts.has("pending")]).toEqual([true, false]);
});
