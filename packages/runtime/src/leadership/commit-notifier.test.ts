import { expect, test } from "vitest";
import { ManualClock } from "../testing/manual-clock.ts";
import { CommitNotifier } from "./commit-notifier.ts";

function leader() {
  const clock = new ManualClock();
  const announced: number[] = [];
  const node = {
    role: "leader" as const,
    commitIndex: 0,
    lastIndex: 0,
    commitNotices: () => [],
  };
  const notifier = new CommitNotifier(node, clock, {
    sendNow: () => void announced.push(node.commitIndex),
    resume: (work) => work(),
  });
  /** Commits an entry, and returns whether that was announced at once. */
  const commit = (): boolean => {
    node.lastIndex += 1;
    notifier.observe();
    node.commitIndex += 1;
    notifier.onApplied();
    clock.runDeferred();
    return announced.at(-1) === node.commitIndex;
  };
  /** Commits `count` entries, with a pause of `pauseMs` before each. */
  const write = (count: number, pauseMs: number): void => {
    for (let done = 0; done < count; done++) {
      clock.advance(pauseMs);
      commit();
    }
  };
  return { clock, announced, notifier, commit, write };
}

test("of writes that follow one another closely, the first few and the last are announced", () => {
  const { clock, announced, write } = leader();
  write(1000, 0.5);
  expect(announced).toHaveLength(16);
  clock.advance(2);
  expect(announced.slice(16)).toEqual([1000]);
  write(1, 0.5);
  expect(announced.at(-1)).toBe(1001);
});

test.for([
  ["are far apart", 3],
  ["take no time", 0],
] as const)("writes that %s are all announced at once", ([, pauseMs]) => {
  const { announced, write } = leader();
  write(100, pauseMs);
  expect(announced).toHaveLength(100);
});

test.for([1, 3])("a writer that waits for one announcement in %i is seldom delayed", (period) => {
  const { clock, commit } = leader();
  let delayCount = 0;
  for (let count = 1; count <= 3000; count++) {
    const mustWait = !commit() && count % period === 0;
    if (mustWait) delayCount += 1;
    clock.advance(mustWait ? 2.5 : 0.5);
  }
  expect(delayCount).toBe(7);
});

test("a notifier that is stopped leaves no timer", () => {
  const { clock, notifier, write } = leader();
  write(20, 0.5);
  expect(clock.timerCount).toBe(1);
  notifier.stop();
  expect(clock.timerCount).toBe(0);
});
