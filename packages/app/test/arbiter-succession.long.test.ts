// Real processes show which group prevails after mistakes with backup targets, and after a suspension.
import { copyFileSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { describe, test, type TestContext } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { until } from "../../node/test/until.ts";
import { allReady } from "./instances.ts";
import { expectOneGroup, hostsOf, outputOf, Platform, type Pod } from "./platform.ts";
import { nowMs } from "./workload.ts";

/** How long a fault lasts that must change nothing. It outlasts the wait for a lost majority. */
const faultMs = 25_000;
const withTarget = { isInsecure: true, hasFirewall: true, hasTarget: true };

function backupsIn(target: string): string[] {
  return readdirSync(target).filter((name) => /^backup-.*\.snap$/.test(name));
}

function newTarget(platform: Platform): string {
  const target = platform.newDirectory();
  mkdirSync(target);
  return target;
}

function untilWarned(pods: readonly Pod[], text: string): Promise<void> {
  return until(`a warning says "${text}"`, () => outputOf(pods).includes(text));
}

/** Starts three pods, which write the key "a" after their first backup. */
async function production(platform: Platform, variables = {}): Promise<[Pod, Pod, Pod]> {
  const all = await platform.startThree({ variables });
  await platform.untilNamed(3);
  await all[0].ask("put a");
  return all;
}

/** Returns a new target with a copy of the platform's first backup. */
function seededTarget(platform: Platform): string {
  const [target, [name = ""]] = [newTarget(platform), backupsIn(platform.target).toSorted()];
  copyFileSync(join(platform.target, name), join(target, name));
  return target;
}

async function movesToTrial(context: TestContext): Promise<void> {
  const platform = await Platform.open(context, withTarget);
  const old = await production(platform);
  const variables = { QUORATE_BACKUP: seededTarget(platform) };
  const trial = await platform.machine.start({ QUORATE_DISCOVER: "local", ...variables }).ready();
  await trial.ask("put trial");
  await trial.process.stop();
  const moved: Pod[] = [];
  for (const pod of old) {
    moved.push(await platform.start({ variables }).ready());
    await platform.stop([pod], "SIGTERM");
  }
  await delay(faultMs);
  await expectOneGroup(context, moved, "a");
  await untilWarned(moved, "move all files out of the target");
}

async function meetsStaging(context: TestContext): Promise<void> {
  const platform = await Platform.open(context, withTarget);
  const all = await production(platform);
  // Staging has the same name, in a name server of its own.
  const host = platform.newHost();
  platform.secondServer.records.set("peers.test", [host]);
  const QUORATE_DISCOVER = `dns://${platform.secondServer.address}/peers.test:${platform.port}`;
  const variables = {
    QUORATE_DISCOVER,
    QUORATE_BACKUP: seededTarget(platform),
    QUORATE_EXPECT: "1",
  };
  const staging = await platform.start({ host, names: [], variables }).ready();
  await staging.ask("put staged");
  for (const each of [host, ...hostsOf(all)]) platform.list(each);
  await delay(faultMs);
  await expectOneGroup(context, all, "a");
  await expectOneGroup(context, [staging], "staged");
  await untilWarned([staging, ...all], "both keep their data");
}

async function hasOwnTargets(context: TestContext): Promise<void> {
  const platform = await Platform.open(context, withTarget);
  const start = (): Pod => platform.start({ variables: { QUORATE_BACKUP: newTarget(platform) } });
  const all = [start(), start(), start()] as const;
  const [single, ...pair] = all;
  await allReady(all);
  await single.seesVoters(3);
  // Each pod leads for long enough to leave a claim in its target.
  for (const pod of all) await pod.takeOver().then(() => delay(5000));
  platform.cut([single.host], hostsOf(pair));
  await delay(faultMs);
  await pair[0].ask("put a");
  context.expect(await single.ask("attemptBriefly a")).not.toBe("a");
  await untilWarned(all, "different backup targets");
}

async function wakesBesideSuccessor(context: TestContext): Promise<void> {
  const platform = await Platform.open(context, withTarget);
  const SUSPENDED = join(platform.machine.directory, "suspended");
  writeFileSync(SUSPENDED, "0");
  const NODE_OPTIONS = ["cuts.cjs", "suspends.cjs"]
    .map((name) => `--require ${JSON.stringify(fileURLToPath(new URL(name, import.meta.url)))}`)
    .join(" ");
  const [single, ...pair] = await production(platform, { NODE_OPTIONS, SUSPENDED });
  await pair[0].takeOver();
  await pair[0].ask("put b");
  await single.answers("keys", "a,b");
  for (const { process } of pair) process.signal("SIGSTOP");
  platform.cut([single.host], hostsOf(pair));
  platform.cutFromTarget(hostsOf(pair));
  const sinceMs = nowMs();
  await single.says(/^continued /m);
  await single.ask("put c");

  const attempts = Promise.all(pair.map((pod) => pod.ask("attemptBriefly doubled")));
  writeFileSync(SUSPENDED, String(nowMs() - sinceMs));
  for (const { process } of pair) process.signal("SIGCONT");
  context.expect(await attempts).not.toContain("doubled");
  platform.heal();
  for (const pod of pair) await pod.says(/^joined [^]*^joined .*\n/m);
  await expectOneGroup(context, [single, ...pair], "a,b,c");
}

async function continuesWithoutTarget(when: string, context: TestContext): Promise<void> {
  const platform = await Platform.open(context, withTarget);
  const [single, ...pair] = await production(platform);
  platform.cutFromTarget(hostsOf([single, ...pair]));
  await platform.stop(pair, "SIGKILL");
  await single.says(/quorate continue/);
  const command = new URL("../../../bin/quorate.js", import.meta.url);
  const order = testProcesses(context).node([
    command,
    "continue",
    "--data-dir",
    single.dataDir,
    "--yes",
  ]);
  context.expect(await order.exited).toMatchObject({ status: 0 });
  await single.says(/^continued /m);
  await single.ask("put b");
  const repair = async (): Promise<void> => {
    const known = backupsIn(platform.target);
    platform.connectToTarget([single.host]);
    const isSaved = (): boolean => backupsIn(platform.target).some((name) => !known.includes(name));
    await until("a new backup", isSaved, 180_000);
  };
  if (when === "after") await repair();

  // The old voters have the time to elect a leader, and then to meet the continued group.
  platform.cut([single.host], hostsOf(pair));
  const back = pair.map(({ host, dataDir }) => platform.start({ host, dataDir }));
  await delay(10_000);
  platform.reconnect();
  await delay(10_000);
  context.expect(single.process.output).not.toMatch(/^yielded /m);
  if (when === "before") await repair();
  await expectOneGroup(context, [single, ...(await allReady(back))], "a,b");
}

async function targetIsEmptied(context: TestContext): Promise<void> {
  const platform = await Platform.open(context, withTarget);
  const all = await production(platform, { QUORATE_BACKUP_INTERVAL_MS: "3600000" });
  const { target } = platform;
  for (const name of readdirSync(target)) rmSync(join(target, name), { force: true });
  await until("a new backup", () => backupsIn(target).length > 0);
  await untilWarned(all, "has been emptied");
  await platform.untilNamed(3);
  await platform.stop(all, "SIGKILL");
  await expectOneGroup(context, await platform.startThree(), "a");
}

describe.concurrent("a group", () => {
  test("keeps its data if it moves to a target in which a restore was tried", movesToTrial);
  test("keeps its data if it meets one that was seeded from its backup", meetsStaging);
  test("warns, and does not split, if each pod has a target of its own", hasOwnTargets);
  test("acknowledges nothing if it wakes beside its successor", wakesBesideSuccessor);
  test.for(["before", "after"])(
    "that an order has continued keeps its writes if the old voters return %s its target",
    continuesWithoutTarget,
  );
  test("warns of an emptied target, and saves a backup at once", targetIsEmptied);
});
