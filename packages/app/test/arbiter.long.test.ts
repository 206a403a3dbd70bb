// Real processes whose discovery is stale, split or broken, and whose backup target only some of them reach.
// Most of these tests show that something does not happen, which takes long.
import { readdirSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { describe, test, type TestContext } from "vitest";
import { NameServer } from "../../../scripts/processes/name-server.ts";
import { until } from "../../node/test/until.ts";
import { allReady } from "./instances.ts";
import {
  expectOneGroup,
  hostsOf,
  outputOf,
  Platform,
  type Pod,
  type PodOptions,
} from "./platform.ts";
import {
  expectKept,
  expectNoSlotTwice,
  nowMs,
  startWork,
  untilServing,
  writesOf,
} from "./workload.ts";

/** How long a fault lasts that must change nothing. It outlasts the wait for a lost majority. */
const faultMs = 40_000;
const oftenSaved = { QUORATE_BACKUP_INTERVAL_MS: "2000" };
const anyGroup = /^(ready|founded|continued)/m;

type Setting = "a target" | "a target and stop" | "no target";

/** Starts three pods, of which the pair asks the second name server. By default, their backup is stale. */
async function newService(
  context: TestContext,
  setting: Setting = "a target",
  own: PodOptions["variables"] = {},
) {
  const hasTarget = setting !== "no target";
  const platform = await Platform.open(context, { isInsecure: true, hasFirewall: true, hasTarget });
  const variables = {
    ...(hasTarget && { QUORATE_BACKUP_INTERVAL_MS: "3600000" }),
    ...(setting === "a target and stop" && { QUORATE_ON_LOSS: "stop" }),
    ...own,
  };
  const start = (options?: PodOptions): Pod => platform.start({ variables, ...options });
  const restart = ({ host, dataDir }: Pod): Pod => start({ host, dataDir });
  const single = start();
  const pair = [start({ asksSecond: true }), start({ asksSecond: true })] as const;
  const all = [single, ...pair];
  await allReady(all);
  if (hasTarget) await platform.untilNamed(setting === "a target" ? 3 : 0);
  await single.ask("put a");
  await expectOneGroup(context, all, "a");
  const untilSaved = async (): Promise<void> => {
    const index = await single.ask("status appliedIndex");
    await single.answers(`hasSaved ${index}`, "true");
  };
  return { platform, start, restart, untilSaved, single, pair, all };
}

type Service = Awaited<ReturnType<typeof newService>>;

/** Cuts the pair off with its name server, and deletes it by force. Returns its replacements. */
function replacePair({ platform, start, single, pair }: Service): Pod[] {
  const hosts = pair.map(() => platform.newHost());
  platform.freezeSecond();
  platform.cut(hostsOf(pair), [single.host, ...hosts]);
  for (const { host } of pair) platform.unlist(host);
  return hosts.map((host) => start({ host }));
}

async function pairLosesTarget(context: TestContext): Promise<void> {
  const { expect } = context;
  const service = await newService(context);
  const { platform, single, pair, all } = service;
  await startWork(all);
  await Promise.any(all.map((pod) => pod.says(/^runs/m)));
  const fence = Number(await pair[0].ask("hold old"));
  await platform.untilNamed(3);
  platform.cutFromTarget(hostsOf(pair));
  const next = replacePair(service);
  await Promise.all([allReady(next), single.says(/^continued /m)]);
  await untilServing([single]);
  expect(Number(await single.ask("hold new"))).toBeGreaterThan(fence);
  for (const pod of pair) expect(await pod.ask("attemptBriefly doubled")).not.toBe("doubled");

  const firstMs = Number(await single.says(/^continued [^]*?^acknowledged \S+ \d+ (\d+)\n/m));
  expect(writesOf(pair).filter(({ endMs }) => endMs >= firstMs)).toEqual([]);
  expect(Number(await pair[0].says(/^has lost old (\d+)\n/m))).toBeLessThan(firstMs);

  platform.heal();
  await untilServing(all);
  await expectKept(context, [...all, ...next], [...writesOf([single]), ...writesOf(pair, firstMs)]);
  expectNoSlotTwice(context, all);
}

async function pairServesOn(setting: Setting, context: TestContext): Promise<void> {
  const service = await newService(context, setting);
  const { platform, single, pair, all } = service;
  await startWork(all);
  const next = replacePair(service);
  await single.says(/^refused /m);
  const sinceMs = nowMs();
  await delay(faultMs);
  await untilServing(pair);
  context.expect(writesOf([single], sinceMs)).toHaveLength(0);
  context.expect(outputOf(next)).not.toMatch(anyGroup);

  platform.heal();
  await Promise.all([allReady(next), untilServing(all)]);
  await expectKept(context, [...all, ...next], writesOf(all));
  expectNoSlotTwice(context, all);
}

async function machineAndNamesFail(setting: Setting, context: TestContext): Promise<void> {
  // A lease of 15 s leaves a busy machine the time for an election and a claim.
  const { platform, single, pair } = await newService(context, setting, {
    QUORATE_LOSS_WAIT_MS: "30000",
  });
  await startWork(pair);
  await platform.powerOff([single]);
  platform.secondServer.mood = "fails";
  await untilServing(pair);
  const refusals = (): unknown => outputOf(pair).match(/^refused .*/gm);
  const ofTheElection = refusals();
  await delay(faultMs);
  context.expect(refusals()).toEqual(ofTheElection);
  await untilServing(pair);
  await expectKept(context, pair, writesOf(pair));
}

async function stragglerIsLeft(context: TestContext): Promise<void> {
  const { platform, single, pair } = await newService(context);
  platform.cut([single.host], hostsOf(pair));
  await platform.untilNamed(2);
  await pair[0].ask("put b");
  await platform.stop(pair, "SIGTERM");
  await single.says(/^joined [^]*^joined .*\n/m);
  await expectOneGroup(context, [single], "a,b");
}

async function stalestReturnsFirst(setting: Setting, context: TestContext): Promise<void> {
  const { platform, restart, single, pair } = await newService(context, setting);
  await platform.stop([single], "SIGKILL");
  if (setting === "a target") await platform.untilNamed(2);
  await pair[0].ask("put b");
  await platform.stop(pair, "SIGKILL");
  const stalest = restart(single);
  await delay(faultMs);
  await expectOneGroup(context, await allReady([stalest, ...pair.map(restart)]), "a,b");
  context.expect(stalest.origins).toEqual(single.origins);
}

async function emptyStartsFirst(setting: Setting, context: TestContext): Promise<void> {
  const { platform, start, restart, single, all } = await newService(context, setting);
  await platform.stop(all, "SIGKILL");
  const empty = start();
  await delay(faultMs);
  await expectOneGroup(context, await allReady([empty, ...all.map(restart)]), "a");
  context.expect(empty.origins).toEqual(single.origins);
}

/** Cuts the whole group off, from its target too. Returns its replacements. */
function replaceAll({ platform, start, all }: Service, isUnlisted: boolean): Pod[] {
  const hosts = all.map(() => platform.newHost());
  platform.freezeSecond();
  platform.cut(hostsOf(all), hosts);
  platform.cutFromTarget(hostsOf(all));
  if (isUnlisted) for (const { host } of all) platform.unlist(host);
  return hosts.map((host) => start({ host }));
}

async function replacementsWait(setting: Setting, context: TestContext): Promise<void> {
  const service = await newService(context, setting);
  const { platform, all } = service;
  await startWork(all);
  const next = replaceAll(service, setting === "a target and stop");
  await delay(faultMs);
  context.expect(outputOf(next)).not.toMatch(anyGroup);
  await untilServing(all);

  platform.heal();
  for (const { host } of all) platform.list(host);
  await expectKept(context, [...all, ...(await allReady(next))], writesOf(all));
}

/** This is the limit of the promise: nothing tells such a group from a dead one. */
async function replacementsRestore(context: TestContext): Promise<void> {
  const service = await newService(context);
  const { platform, all } = service;
  const next = replaceAll(service, true);
  await startWork(await allReady(next));

  // The target alone stops the old group.
  platform.connectToTarget(hostsOf(all));
  for (const pod of all) {
    await until("it refuses", async () => (await pod.ask("attemptBriefly b")) !== "b");
  }
  platform.heal();
  for (const { host } of all) platform.list(host);
  for (const pod of all) await pod.says(/^joined [^]*^joined .*\n/m);
  await expectKept(context, [...all, ...next], writesOf(next));
  await until("the old group's state is put aside", () =>
    readdirSync(platform.target).some((name) => name.endsWith(".snap.abandoned")),
  );
}

async function strangerWaitsForTarget(context: TestContext): Promise<void> {
  const { platform, start, single, all } = await newService(context);
  // In its own namespace, the same name lists nobody else.
  const host = platform.newHost();
  const names = await NameServer.start();
  context.onTestFinished(() => names.close());
  names.records.set("peers.test", [host]);
  const QUORATE_DISCOVER = `dns://${names.address}/peers.test:${platform.port}`;
  const stranger = start({ host, names: [], variables: { QUORATE_DISCOVER, QUORATE_EXPECT: "1" } });
  await stranger.says(/backup target/);
  platform.cutFromTarget([host, ...hostsOf(all)]);
  await delay(faultMs);
  await single.ask("put b");
  platform.connectToTarget([host]);
  await delay(2000);
  platform.heal();
  await delay(faultMs / 2);
  context.expect(stranger.process.output).not.toMatch(anyGroup);

  await platform.stop([stranger], "SIGKILL");
  await platform.stop(all, "SIGTERM");
  await expectOneGroup(context, [await start().ready()], "a,b");
}

async function twoMachinesDie(context: TestContext): Promise<void> {
  const { platform, start, single, pair } = await newService(context);
  await platform.powerOff(pair);
  await single.says(/^continued /m);
  await single.ask("put b");
  await expectOneGroup(context, [single, await start().ready()], "a,b");
}

async function allCrashInTurns(context: TestContext): Promise<void> {
  const { start, restart, untilSaved, all } = await newService(context, "a target", oftenSaved);
  await untilSaved();
  await Promise.all(all.map(({ process }) => process.kill()));
  const fixed = start();
  const crashInTurn = async (): Promise<boolean> => {
    for (const pod of all) {
      const { process } = restart(pod);
      // No life is long enough to see the claim lapse, and no two lives overlap.
      await delay(6000);
      await process.kill();
    }
    return /^ready$/m.test(fixed.process.output) && (await fixed.ask("attemptBriefly b")) === "b";
  };
  await until("the new pod serves", crashInTurn, 180_000);
  await expectOneGroup(context, [fixed], "a,b");
}

async function disksArePutBack(context: TestContext): Promise<void> {
  const { platform, start, untilSaved, single, all } = await newService(
    context,
    "a target",
    oftenSaved,
  );
  // The slot comes after the snapshot of the disks, so these show it as missed.
  const schedule = `schedule ${(new Date().getSeconds() + 10) % 60}`;
  await single.ask(schedule);
  await single.answers("jobs", "1");
  for (const { process } of all) process.signal("SIGSTOP");
  const disks = all.map(({ host, dataDir }) => ({ host, dataDir: platform.newDirectory(dataDir) }));
  for (const { process } of all) process.signal("SIGCONT");
  await single.says(/^runs /m);
  for (let count = 0; count < 50; count++) await single.ask("put b");
  const fence = Number(await single.ask("hold lock"));
  await untilSaved();
  await platform.stop(all, "SIGKILL");
  const last = readdirSync(platform.target)
    .filter((name) => name.endsWith(".snap"))
    .toSorted()
    .at(-1);

  const next = await allReady(disks.map(start));
  context.expect(Number(await next[0]?.ask("hold lock"))).toBeGreaterThan(fence);
  await next[0]?.ask(schedule);
  await next[0]?.says(/^runs .*\n/m);
  expectNoSlotTwice(context, [single, ...next]);
  context.expect((await next[0]?.ask("keys"))?.match(/(?<=^|,)[ab](?=,|$)/g)).toEqual(["a"]);
  context.expect(readdirSync(platform.target)).toContain(last);
}

describe.concurrent("a service without disks", () => {
  test(
    "is continued by one pod if two are cut off from it and the target, and those stop first",
    pairLosesTarget,
  );

  const withAndWithout: Setting[] = ["a target", "no target"];
  const alsoWithStop: Setting[] = ["a target", "a target and stop"];
  test.for(withAndWithout)(
    "with %s stays with two pods that are cut off and deleted by force",
    pairServesOn,
  );
  test.for(withAndWithout)(
    "with %s serves while a dead pod is listed and DNS fails",
    machineAndNamesFail,
  );
  test("prefers its last backup to the log of a straggler", stragglerIsLeft);
  test.for(withAndWithout)(
    "with %s loses nothing if the stalest pod returns first",
    stalestReturnsFirst,
  );
  test.for(alsoWithStop)("with %s loses nothing if an empty pod starts first", emptyStartsFirst);
  test.for(alsoWithStop)(
    "with %s is not replaced while it is cut off as a whole",
    replacementsWait,
  );
  test("gives way if it was cut off as a whole, unlisted and replaced", replacementsRestore);
  test("keeps its target through an outage while another deployment waits", strangerWaitsForTarget);
  test("is continued if two machines die, whose pods stay listed", twoMachinesDie);
  test("comes back in a new pod while the old ones crash in turns", allCrashInTurns);
  test("repeats no fence and no slot if all disks are put back", disksArePutBack);
});
