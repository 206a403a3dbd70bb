// @module-tag long
import { at, RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import { Activities } from "../src/group/activities.ts";
import { Members } from "./members.ts";

/** A group whose members are in applications; by default, each in its own. The first one leads. */
async function group(size = 3, applicationOf = (place: number): number | undefined => place + 1) {
  const ids = Array.from({ length: size }, (_, place) => place + 1);
  const members = new Members(undefined, ids);
  const { clock } = members;
  const warnings: string[] = [];
  const started = [];
  for (const [place, node] of ids.entries()) {
    const activities = new Activities(clock);
    const id = applicationOf(place);
    const running = await members.start(node, {
      warn: ({ message }) => void warnings.push(message),
      application: id === undefined ? undefined : { id, activities },
    });
    started.push({ running, activities });
  }
  await members.until(() => members.all.every(({ store }) => store.machine.format > 1));
  await members.done(members.leader.replica.transferLeadership(1));
  const zero = clock.now();
  const all = started.map(({ running, activities }) => {
    /** Resolves with the whole seconds from the beginning to its end. */
    const close = async (): Promise<number> => {
      await running.store.close();
      return Math.floor((clock.now() - zero) / 1000);
    };
    return { ...running, hold: activities.hold, close };
  });
  const after = (ms: number): Promise<void> =>
    new Promise((resolve) => void clock.setTimer(ms, resolve));
  return { members, warnings, after, member: (place: number) => at(all, place) };
}

const put = { kind: "put", key: "recorded", value: "" } as const;

test.for(
  sampled(
    [
      ["stopping", 2, [0, 0, 0]],
      ["working", 2, [0, 0, 0]],
      ["stopping", 0, [0, 300, 600]],
      ["stopping", 2, [0, 400, 800]],
      ["working", 1, [400, 800, 0]],
    ] as const,
    2,
  ),
)("a majority stays for one that is %s: member %i, signals at %j", async (row) => {
  const [activity, busy, signalsMs] = row;
  const { members, member, after, warnings } = await group();
  let release = member(busy).hold("working");
  const ends = signalsMs.map(async (ms, place) => {
    await after(ms);
    if (place !== busy) return member(place).close();
    if (activity === "stopping") {
      release();
      release = member(busy).hold("stopping");
    }
    await after(6000 - ms);
    release();
    await member(busy).store.write(put);
    return member(busy).close();
  });
  const seconds = await members.done(Promise.all(ends));
  expect(seconds.toSorted((one, other) => one - other).slice(1)).toEqual([6, 6]);
  expect(warnings).toEqual([]);
});

test("idle members that stop a moment apart leave the last one a majority", async () => {
  const { members, member, after } = await group();
  const last = after(900).then(async () => {
    await member(2).store.write(put);
    return member(2).close();
  });
  const ends = [member(1).close(), after(400).then(member(0).close), last];
  expect(await members.done(Promise.all(ends))).toEqual([0, 1, 0]);
});

test("a rolling restart waits for nobody's work, unless the previous member is still away", async () => {
  const { members, member, after } = await group();
  member(2).hold("stopping");
  expect(await members.done(member(1).close())).toBe(0);
  const second = member(0).close();
  await members.done(after(3000));
  await members.start(member(1).id);
  expect(await members.done(second)).toBe(3);
});

test("of five, two leave, and the others stay for two that drain", async () => {
  const { members, member, after } = await group(5);
  const drain = async (place: number, ms: number): Promise<number> => {
    const release = member(place).hold("stopping");
    await after(ms);
    await member(place).store.write(put);
    release();
    return member(place).close();
  };
  const idle = [1, 2, 0].map((place, turn) => after(300 * turn).then(member(place).close));
  const ends = Promise.all([...idle, drain(3, 3000), drain(4, 5000)]);
  expect(await members.done(ends)).toEqual([0, 0, 5, 5, 5]);
});

longTest("one of two stays for 25 s at most, and says so once", async () => {
  const { members, member, warnings } = await group(2);
  member(1).hold("working");
  const ends = Promise.all([member(0).close(), member(0).close()]);
  expect(await members.done(ends)).toEqual([25, 25]);
  expect(warnings).toEqual([expect.stringContaining(`25 s for the work of node ${member(1).id}`)]);
});

test("nobody stays for one that has died", async () => {
  const { members, member, after } = await group();
  member(2).hold("stopping");
  void after(3000).then(() => member(2).replica.close());
  expect(await members.done(Promise.all([member(0).close(), member(1).close()]))).toEqual([3, 3]);
});

test("nobody stays where that makes no majority", async () => {
  const { members, member } = await group(5);
  member(1).hold("stopping");
  await members.done(Promise.all([2, 3, 4].map((place) => member(place).replica.close())));
  expect(await members.done(member(0).close())).toBe(0);
});

test("work that begins later is not waited for, though there is always some", async () => {
  const { members, member, after, warnings } = await group(2);
  for (let ms = 0; ms < 30_000; ms += 700) {
    void after(ms).then(() => after(1000).then(member(1).hold("working")));
  }
  expect(await members.done(member(0).close())).toBe(4);
  expect(warnings).toEqual([]);
});

test("a member that only waits holds up another for two seconds", async () => {
  const { members, member } = await group(2);
  member(1).hold("waiting");
  expect(await members.done(member(0).close())).toBe(2);
});

test("one program closes its members in turn at once, whatever they hold", async () => {
  const { members, member } = await group(3, () => 7);
  member(2).hold("working");
  for (const place of [0, 1, 2]) expect(await members.done(member(place).close())).toBe(0);
});

test("within one program too, a member stays for one that is stopping", async () => {
  const { members, member, after } = await group(2, () => 7);
  void after(3000).then(member(1).hold("stopping")).then(member(1).close);
  expect(await members.done(member(0).close())).toBe(3);
});

test("a server stays for an application, but nobody for a server", async () => {
  const { members, member, after } = await group(3, (place) => (place === 2 ? 1 : undefined));
  void after(3000).then(member(2).hold("working")).then(member(2).close);
  expect(await members.done(member(1).close())).toBe(0);
  expect(await members.done(member(0).close())).toBe(3);
  const other = await group(2, (place) => (place === 0 ? 1 : undefined));
  expect(await other.members.done(other.member(0).close())).toBe(0);
});

test("a member of an older version is counted on, and not waited for", async () => {
  const { members, member } = await group();
  member(1).store.companion.answer = () => Promise.reject(new RaftError("malformed", "6"));
  member(2).hold("stopping");
  expect(await members.done(member(0).close())).toBe(0);
  expect(await members.done(member(2).close())).toBe(0);
});

test("one that falls silent is taken to do what it last said", async () => {
  const { members, member, after } = await group(2);
  member(1).hold("stopping");
  const end = member(0).close();
  await members.done(after(500));
  member(1).store.companion.answer = () => new Promise(() => {});
  void after(7000).then(member(1).close);
  expect(await members.done(end)).toBe(7);
});

test("what is held after the end of a member keeps no timer", async () => {
  const { members, member } = await group(1);
  member(0).hold("working");
  await members.done(member(0).replica.close());
  member(0).hold("waiting");
  expect(members.clock.timerCount).toBe(0);
});
