// The numbers are those of the pitfalls F1, F2 and so on in scripts/mutants/rows.ts.
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { formed, newClaim, newPlatform, warningsOf } from "../platforms.ts";
import { roll } from "../services/platform/episodes/deploys.ts";
import type { Platform } from "../services/platform/platform.ts";
import type { AppProcess } from "../services/platform/process.ts";

/** Starts six instances, of which each is told only of its own half. */
function startHalves(platform: Platform): void {
  const halves = [platform.start(3), platform.start(3)].map((half) =>
    half.map((one) => one.address),
  );
  platform.dns.override = (asker) => halves.find((half) => half.includes(asker)) ?? [];
}

const hasFounded = (process: AppProcess): boolean => process.has("founded");

test("2: nobody founds while discovery names nobody else, and each says what it waits for", async () => {
  const platform = newPlatform();
  const all = platform.start(3);
  platform.dns.override = (asker) => (asker === at(all, 0).address ? [] : [asker]);
  await platform.pass(6000);
  expect(all.some(hasFounded)).toBe(false);
  for (const process of all) expect(warningsOf(process)).toContain("1 of the 3 instances");
  platform.dns.override = undefined;
  await platform.heal();
});

longTest("2: instances that may not found a group found none", async () => {
  const platform = newPlatform();
  const all = platform.start(3, { mayFound: false });
  await platform.pass(6000);
  expect(all.some(hasFounded)).toBe(false);
  expect(warningsOf(...all)).toContain("may not found");
});

longTest("1: two halves that find each other within a moment found one group", async () => {
  const platform = newPlatform();
  startHalves(platform);
  await platform.pass(500);
  platform.dns.override = undefined;
  await platform.ready(platform.running);
  expect(platform.origins.served).toHaveLength(1);
});

longTest("1: two halves with disjoint views found one group with mayFound", async () => {
  const platform = newPlatform({ options: { mayFound: newClaim() } });
  startHalves(platform);
  await platform.pass(4000);
  expect(platform.running.filter(hasFounded)).toHaveLength(3);
  platform.dns.override = undefined;
  await platform.ready(platform.running);
});

longTest("1: without it they found two, which say so when they meet, and become one", async () => {
  const platform = newPlatform();
  platform.origins.mayBeNew = true;
  startHalves(platform);
  await platform.ready(platform.running);
  expect(platform.origins.served).toHaveLength(2);
  platform.dns.override = undefined;
  await platform.heal();
  const yielders = platform.running.filter((process) => process.has("yielded"));
  expect(yielders).toHaveLength(3);
  for (const process of yielders) expect(warningsOf(process)).toContain("gives up the group");
  expect(warningsOf(...platform.running)).toContain("there are two groups");
});

longTest(
  "4: a new set beside a silent group founds nothing while discovery names that, and then yields",
  async () => {
    // Each answer leaves out some of the silent ones.
    const dns = { lagMs: 0, answerCountMax: 3, failurePerMille: 0 };
    const platform = await formed(3, { dns });
    const { running: old, leader } = platform;
    const { origin } = leader;
    platform.split(old);
    const fresh = platform.start(3);
    await platform.pass(100_000);
    expect(fresh.some(hasFounded)).toBe(false);
    expect(warningsOf(...fresh)).toContain("does not answer, and may belong to a group");
    platform.origins.mayBeNew = true;
    const relist = platform.dns.hide(old.map(({ address }) => address));
    await platform.ready(fresh);
    relist();
    platform.split([]);
    await platform.heal();
    expect(platform.leader.origin).toBe(origin);
    expect(warningsOf(...fresh)).toContain("gives up the group");
  },
);

longTest("4: with mayFound, that set waits for the old group", async () => {
  const platform = await formed(3, { options: { mayFound: newClaim() } });
  platform.split(platform.running);
  const relist = platform.dns.hide(platform.running.map(({ address }) => address));
  const fresh = platform.start(3);
  await platform.pass(40_000);
  relist();
  expect(fresh.some(hasFounded)).toBe(false);
  expect(warningsOf(...fresh)).toContain("mayFound does not allow");
  platform.split([]);
  await platform.ready(fresh);
});

longTest("5: deploys with stale and partial answers keep one group", async () => {
  const dns = { lagMs: 5000, answerCountMax: 2, failurePerMille: 200 };
  const platform = await formed(3, { dns, hasSilentAddresses: true });
  await roll(platform);
  const old = platform.running;
  const fresh = platform.start(3);
  const addresses = fresh.map(({ address }) => address);
  // Only one of the new instances ever hears of an old one.
  platform.dns.override = (asker) => (asker === addresses[0] ? [at(old, 0).address] : addresses);
  await platform.ready(fresh);
  await platform.stop(old);
  await platform.heal();
  expect(fresh.some(hasFounded)).toBe(false);
});

longTest("5: an instance that may found alone does not while discovery fails", async () => {
  const platform = await formed(1, { options: { expect: 1 } });
  platform.dns.override = () => undefined;
  const fresh = platform.startOne();
  await platform.pass(5000);
  expect(warningsOf(fresh)).toContain("the name server fails");
  platform.dns.override = undefined;
  await platform.heal();
});

for (const returns of [true, false]) {
  const how = returns ? "return with their folders" : "are replaced";
  const replace = (platform: Platform, ended: readonly AppProcess[]): void => {
    platform.kill(ended, "power");
    for (const process of ended) {
      if (returns) platform.restart(process);
      else platform.startOne();
    }
  };

  longTest(`6: a group forms if founders die once the proposer has begun, and ${how}`, async () => {
    const platform = newPlatform();
    const all = platform.start(3);
    await platform.pass(5000, () => all.some(hasFounded));
    const others = all.filter((process) => !hasFounded(process));
    expect(others).toHaveLength(2);
    replace(platform, others);
    await platform.heal();
  });

  longTest(`6: a group forms if proposers die once all have accepted, and ${how}`, async () => {
    const platform = newPlatform();
    const proposers: AppProcess[] = [];
    for (let place = 0; place < 3; place++) {
      platform.startOne({ mayFound: () => proposers.push(at(platform.processes, place)) > 0 });
    }
    expect(await platform.pass(5000, () => proposers.length > 0)).toBe(true);
    replace(platform, proposers);
    await platform.heal();
  });
}

longTest("23: instances of another cluster behind the name neither join nor found", async () => {
  const platform = await formed(3);
  const strangers = platform.start(3, { clusterId: "other" });
  await platform.pass(5000);
  expect(strangers.flatMap(({ events }) => events)).toEqual([]);
  expect(warningsOf(...strangers)).toContain('belongs to the cluster "simulated"');
  expect(platform.leader.status.confState.learners).toEqual([]);
});

longTest("23: another group at a recycled address is left alone", async () => {
  const platform = await formed(3);
  const { leader: old } = platform;
  const { address } = old;
  platform.origins.mayBeNew = true;
  platform.kill([old]);
  const stranger = platform.startOne({ address, clusterId: "other", expect: 1 });
  const ours = [...platform.voters, platform.startOne()];
  platform.dns.override = (asker) =>
    asker === address ? [] : platform.running.map((one) => one.address);
  await platform.heal(ours);
  await platform.heal([stranger]);
  expect(stranger.events.map(({ kind }) => kind)).toEqual(["founded", "joined"]);
});

longTest("23: a version that cannot read the log is not let in", async () => {
  const platform = await formed(3);
  await platform.pass(3000);
  const older = platform.startOne({ newestFormat: 1 });
  await platform.pass(3000);
  expect(older.warnings.map(({ code }) => code)).toEqual(["unsupported_version"]);
  expect(platform.leader.status.confState).toMatchObject({ voters: [1, 2, 3], learners: [] });
});
