import { expect, test } from "vitest";
import { ManualClock } from "../testing.ts";
import { LeadershipHistory } from "./history.ts";

test("the wait after handovers that did not help grows, and travels from leader to leader", () => {
  const clock = new ManualClock();
  let history = new LeadershipHistory(clock);
  const waits = [1, 2, 3, 4].map((term) => {
    history.onAttempt({ from: term, to: term + 1, term, reason: "slow" });
    const notice = history.noticeOf(term);
    history = new LeadershipHistory(clock);
    history.onNotice(notice);
    let minutes = 0;
    for (; history.isBackingOff; minutes++) clock.advance(60_000);
    return minutes;
  });
  expect(waits).toEqual([0, 10, 20, 40]);
});

test("a handover does not count if it has failed or helped, and counts once for several successors", () => {
  const history = new LeadershipHistory(new ManualClock());
  const attempt = (term: number, to: number): number => {
    history.onAttempt({ from: 1, to, term, reason: "slow" });
    return history.noticeOf(term).futileCount;
  };
  expect([attempt(1, 2), attempt(1, 3)]).toEqual([1, 1]);
  history.onFailed(1);
  expect([history.lastHandover, attempt(2, 2)]).toEqual([undefined, 1]);
  history.onHelped();
  expect(attempt(3, 2)).toBe(1);
});

test("a member that has handed over for slowness is held back for as long as the group waits", () => {
  const clock = new ManualClock();
  const history = new LeadershipHistory(clock);
  for (const term of [1, 3, 5]) {
    history.onAttempt({ from: 1, to: 2, term, reason: "slow" });
    history.onReplacedAsSlow(1);
  }
  clock.advance(19 * 60_000);
  expect([history.isBarred(1), history.isBarred(2)]).toEqual([true, false]);
  clock.advance(60_000);
  expect(history.isBarred(1)).toBe(false);
});

test("neither a return by priority nor a cut link makes the group wait", () => {
  const history = new LeadershipHistory(new ManualClock());
  history.onAttempt({ from: 1, to: 2, term: 1, reason: "slow" });
  history.onAttempt({ from: 2, to: 1, term: 2, reason: "priority" });
  history.onAttempt({ from: 1, to: 2, term: 3, reason: "unreachable" });
  expect([history.isBackingOff, history.noticeOf(3).futileCount]).toEqual([false, 1]);
});

test.for([
  ["its successor leads a moment later", 2, 100, 1],
  ["another voter leads", 3, 100, 0],
  ["its successor leads a minute later", 2, 60_000, 0],
] as const)("the count of a handover that was given up, if %s", ([, id, afterMs, count]) => {
  const clock = new ManualClock();
  const [leader, voter] = [new LeadershipHistory(clock), new LeadershipHistory(clock)];
  leader.onAttempt({ from: 1, to: 2, term: 1, reason: "slow" });
  voter.onNotice(leader.noticeOf(1));
  leader.onFailed(1);
  voter.onNotice(leader.noticeOf(1));
  clock.advance(afterMs);
  voter.onLeading(id, 2);
  expect(voter.noticeOf(2).futileCount).toBe(count);
});

test("a handover that was given up does not replace its successor's own", () => {
  const history = new LeadershipHistory(new ManualClock());
  const before = history.noticeOf(1);
  history.onNotice({ ...before, handover: { from: 1, to: 2, term: 1, reason: "slow" } });
  history.onNotice(before);
  history.onAttempt({ from: 2, to: 3, term: 2, reason: "requested" });
  history.onLeading(2, 2);
  expect(history.wasNamedLeader(3, 3)).toBe(true);
});

test("a slow member is not shown for longer because an idle leader keeps sending its list", () => {
  const clock = new ManualClock();
  const [leader, follower] = [new LeadershipHistory(clock), new LeadershipHistory(clock)];
  leader.setSlow([{ id: 3, cause: "processor", ms: 300, othersMs: 1 }]);
  const countsAfter = (ms: number) => {
    clock.advance(ms);
    follower.onNotice(leader.noticeOf(1));
    return [leader.shownSlow?.length, follower.shownSlow?.length];
  };
  expect(countsAfter(50_000)).toEqual([1, 1]);
  expect(countsAfter(20_000)).toEqual([undefined, undefined]);
});
