// Real processes follow "Move to another target" in docs/guides/backups.md.
import { copyFileSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { FormingStatus } from "quorate";
import { describe, test, type TestContext } from "vitest";
import { until } from "../../node/test/until.ts";
import { allReady } from "./instances.ts";
import { expectOneGroup, Platform, type Pod, type PodOptions } from "./platform.ts";
import { expectKept, startWork, untilServing, writesOf } from "./workload.ts";

/** Starts three pods with another target than the platform's, which is the empty one that they move to. */
async function beforeMove(context: TestContext, variables: PodOptions["variables"] = {}) {
  const platform = await Platform.open(context, { isInsecure: true });
  const oldTarget = platform.newDirectory();
  mkdirSync(oldTarget);
  const old = await platform.startThree({ variables: { ...variables, QUORATE_BACKUP: oldTarget } });
  await old[0].ask("put a");
  await untilSaved(oldTarget);
  const start = (options?: PodOptions): Pod =>
    platform.start({ ...options, variables: { ...variables, QUORATE_BACKUP: platform.target } });
  const restart = ({ host, dataDir }: Pod): Pod => start({ host, dataDir });
  return { platform, oldTarget, old, start, restart };
}

function newestBackupIn(target: string): string | undefined {
  return readdirSync(target)
    .toSorted()
    .findLast((name) => /^backup-.*\.snap$/.test(name));
}

function untilSaved(target: string): Promise<void> {
  return until("the target has a backup", () => newestBackupIn(target) !== undefined, 180_000);
}

async function untilArbitrated(pods: readonly Pod[]): Promise<void> {
  for (const pod of pods) {
    const hasArbiter = async (): Promise<boolean> =>
      (JSON.parse(await pod.ask("forming")) as FormingStatus).arbiter?.kind === "target";
    await until("the status names the arbiter", hasArbiter, 180_000);
  }
}

async function movesInTurns(how: "replaced" | "restarted", context: TestContext): Promise<void> {
  const { platform, oldTarget, old, start, restart } = await beforeMove(context);
  await untilArbitrated(old);
  await startWork(old);
  const moved: Pod[] = [];
  for (const pod of old) {
    const replacement = how === "replaced" ? await start().ready() : undefined;
    await platform.stop([pod], "SIGTERM");
    const next = replacement ?? (await restart(pod).ready());
    await startWork([next]);
    moved.push(next);
  }
  await Promise.all([untilSaved(platform.target), untilArbitrated(moved)]);
  rmSync(oldTarget, { recursive: true });
  await untilServing(moved);
  await expectKept(context, moved, writesOf([...old, ...moved]));
  context.expect(new Set([...old, ...moved].flatMap(({ origins }) => origins)).size).toBe(1);

  // The new target lets a survivor continue.
  await platform.untilNamed(3);
  await platform.stop(moved.splice(1), "SIGKILL");
  await moved[0]?.says(/^continued /m);
  await untilServing(moved);
  await expectKept(context, moved, writesOf(old));
}

async function movesAtOnce(context: TestContext): Promise<void> {
  const { platform, old, start } = await beforeMove(context);
  await untilArbitrated(old);
  const moved = await allReady(old.map(() => start()));
  // The machine of one old pod freezes just as the other two leave.
  const [frozen, ...leaving] = old;
  frozen.process.signal("SIGSTOP");
  await platform.stop(leaving, "SIGTERM");
  await platform.stop([frozen], "SIGKILL");
  await Promise.all([untilSaved(platform.target), untilArbitrated(moved)]);
  await expectOneGroup(context, moved, "a");
}

async function restoresBesideEmptyTargets(context: TestContext): Promise<void> {
  const { platform, oldTarget, old, start } = await beforeMove(context, {
    QUORATE_LEAVE_WAIT_MS: "1000",
  });
  await platform.stop(old, "SIGTERM");
  const mounted = platform.start({ variables: { QUORATE_BACKUP: oldTarget } });
  await expectOneGroup(context, await allReady([mounted, start(), start()]), "a");
}

async function movesWithDirectories(context: TestContext): Promise<void> {
  const lasting = { QUORATE_DATA_DIR_LASTS: "1" };
  const { platform, old, restart } = await beforeMove(context, lasting);
  await platform.stop(old, "SIGTERM");
  await expectOneGroup(context, await allReady(old.map(restart)), "a");
  await untilSaved(platform.target);
}

async function movesWithBackup(context: TestContext): Promise<void> {
  const brief = { QUORATE_LEAVE_WAIT_MS: "1000" };
  const { platform, oldTarget, old, start } = await beforeMove(context, brief);
  await old[0].ask("put b");
  await platform.stop(old, "SIGTERM");
  const name = newestBackupIn(oldTarget) ?? "";
  copyFileSync(join(oldTarget, name), join(platform.target, name));
  const moved = old.map(() => start());
  await expectOneGroup(context, await allReady(moved), "a,b");
  await untilArbitrated(moved);
}

describe.concurrent("a group moves to another backup target", () => {
  test("while its pods are replaced one by one", (context) => movesInTurns("replaced", context));

  test("while its pods restart one by one", (context) => movesInTurns("restarted", context));
  test("while the old pods leave together, and one of them freezes", movesAtOnce);
  test(
    "without founding an empty store, if only one new pod finds the backup",
    restoresBesideEmptyTargets,
  );
  test("if all pods restart together with their directories", movesWithDirectories);
  test("with its last backup, if all pods are replaced together", movesWithBackup);
});
