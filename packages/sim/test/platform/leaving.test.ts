// The numbers are those of the pitfalls F1, F2 and so on in scripts/mutants/rows.ts.
import { at, isJoint } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import {
  changesAt,
  findingsOf,
  followersOf,
  formed,
  warningsOf,
  writesWithin,
} from "../platforms.ts";
import type { Platform } from "../services/platform/platform.ts";

/** A group of three whose log has been cut, so that a newcomer needs a snapshot. */
async function withSnapshot(): Promise<Platform> {
  const platform = await formed(3, { snapshotEveryCount: 10 });
  await platform.pass(15_000);
  return platform;
}

for (const count of [2, 3]) {
  test(`10: ${count} of three voters that stop at once hand over their votes in one change`, async () => {
    const platform = await formed(3);
    const leavers = [platform.leader, ...followersOf(platform)].slice(0, count);
    const fresh = platform.start(count);
    await platform.ready(fresh);
    await platform.pass(300);
    const changes = changesAt(at(fresh, 0));
    const beganMs = platform.now();
    await platform.stop(leavers, 10);
    expect(platform.now() - beganMs).toBeLessThan(1000);
    await platform.heal();
    expect(changes.filter(isJoint)).toHaveLength(1);
  });
}

longTest(
  "9: a newcomer is not ready before it has caught up, and the last voter waits for it",
  async () => {
    const platform = await withSnapshot();
    const old = platform.running;
    const fresh = platform.startOne({ snapshotMs: 6000 });
    await platform.pass(1000);
    for (const process of old) process.stop();
    await platform.pass(4000);
    expect(fresh.replica).toBeUndefined();
    expect(platform.voters).not.toEqual([]);
    await platform.stop(old);
    await platform.heal();
  },
);

longTest(
  "22: a snapshot that outlasts the grace is named beforehand, and loses nothing",
  async () => {
    const platform = await withSnapshot();
    const old = platform.running;
    const fresh = platform.startOne({ snapshotMs: 40_000 });
    await platform.pass(3000);
    expect(findingsOf(platform.leader)).toContain("snapshot_under_way");
    await platform.stop(old);
    expect(warningsOf(...old)).toContain("for another instance to replace it as a voter");
    fresh.snapshotMs = 0;
    await platform.pass(5000);
    expect(fresh.replica).toBeUndefined();
    for (const process of old) platform.restart(process);
    await platform.heal();
  },
);

longTest(
  "12: a group serves at one of three, and the two join anew with their old folders",
  async () => {
    const platform = await formed(3);
    const leavers = [platform.leader, at(followersOf(platform), 0)];
    await platform.stop(leavers);
    await platform.heal();
    expect(platform.leader.status.voters).toHaveLength(1);
    expect(await writesWithin(platform, 7000)).toBe(true);
    await platform.pass(1000);
    expect(platform.leader.status.confState.learners).toEqual([]);
    const back = leavers.map((process) => platform.restart(process));
    await platform.heal();
    expect(new Set(back.map(({ status }) => status?.id))).toEqual(new Set([4, 5]));
    expect(back.every((process) => process.has("removed"))).toBe(true);
  },
);

longTest(
  "12: an instance that restarts while it is being removed is ready only under its new id",
  async () => {
    const platform = await formed(4);
    const { leader, running, voters, timeline } = platform;
    const learner = at(
      running.filter(({ isVoter }) => !isVoter),
      0,
    );
    await platform.stop([learner]);
    // The leader proposes the removal, which cannot be committed for a while.
    for (const { computer } of voters) computer.diskStuckUntil = timeline.now + 800_000;
    await platform.pass(400);
    const back = platform.restart(learner, { address: learner.address });
    await platform.ready([back]);
    const { id } = back;
    await platform.pass(1000);
    expect([id, leader.status.confState.learners]).toEqual([5, [5]]);
  },
);

longTest("10: new voters elect a leader at once, although they have yet to connect", async () => {
  // Learners are not connected to one another, and connecting takes longer than the handover.
  const platform = await formed(3, { delayUs: 5000, diskUsMax: 200 });
  const old = platform.running;
  const { term } = platform.leader.status;
  await platform.ready(platform.start(3));
  await platform.stop(old);
  await platform.heal();
  expect(platform.leader.status.term).toBe(term + 1);
});

longTest("12: the reads and watches of an instance stay right while it joins anew", async () => {
  const platform = await formed(4, { sharesState: true, writesKeys: true });
  const away = at(followersOf(platform), 0);
  await platform.pass(10_000);
  platform.split([away]);
  await platform.demand(
    "not-healed",
    120_000,
    () => platform.leader.replica?.members.list().removed.includes(away.id) === true,
  );
  platform.split([]);
  await platform.heal();
  await platform.pass(10_000);
  platform.checkers.finish();
  expect(away.has("removed")).toBe(true);
  expect(away.group.replicas.confState).toEqual(platform.leader.status.confState);
});

longTest("13: where folders last, all stop in turn, and the last need not return", async () => {
  const platform = await formed(3, { options: { dataDirLasts: true } });
  const all = platform.running;
  for (const process of all) {
    await platform.stop([process]);
    await platform.pass(2000);
  }
  for (const process of all.slice(0, 2)) platform.restart(process);
  await platform.heal();
});

for (const how of ["new", "swapped"]) {
  longTest(
    `14: all restart at ${how} addresses, and find each other without a leader`,
    async () => {
      const platform = await formed(3);
      const all = platform.running;
      platform.kill(all, "power");
      const back = all.map((process, place) =>
        platform.restart(
          process,
          how === "new" ? {} : { address: at(all, (place + 1) % 3).address },
        ),
      );
      await platform.heal();
      expect(back.map(({ status }) => status?.id)).toEqual(all.map(({ status }) => status?.id));
      await platform.pass(2000);
      const { members = [] } = platform.leader.replica?.members.list() ?? {};
      expect(new Map(members.map(({ id, address }) => [id, address]))).toEqual(
        new Map(back.map(({ status, address }) => [status?.id, address])),
      );
    },
  );
}

longTest(
  "14: a joiner forgets the address from which a member has moved since it answered",
  async () => {
    const platform = await formed(3);
    const mover = at(followersOf(platform), 0);
    const changes = changesAt(platform.leader);
    const addresses = platform.running.map(({ address }) => address);
    const witness = platform.startOne();
    // Discovery tells the witness and the mover nothing new of each other.
    platform.dns.override = (asker) => (asker === witness.address ? addresses : []);
    await platform.pass(1000, () => changes.length > 0);
    witness.pause(2000);
    platform.kill([mover], "power");
    const moved = platform.restart(mover, { dataDirLasts: true });
    await platform.heal();
    await platform.done(Promise.resolve(platform.leader.replica?.transferLeadership(moved.id)));
    await platform.pass(3000);
    platform.dns.override = () => [witness.address];
    const fresh = platform.startOne();
    expect(await platform.pass(2000, () => fresh.isReady)).toBe(true);
  },
);
