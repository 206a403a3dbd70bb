// Real processes on a platform that kills them, evicts them together, or keeps them apart.
import { setTimeout as delay } from "node:timers/promises";
import { describe, test } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import { allReady } from "./instances.ts";
import { expectOneGroup, outputOf, Platform, type Pod } from "./platform.ts";

const isInsecure = true;
const one = { QUORATE_EXPECT: "1" };
const continuation =
  /has lost its majority, .*: the writes of about the last \d+ s, .* may be lost\. See \S+$/m;

// The tests that wait longest come first, since only five run at a time.
describe.concurrent("a service without disks", { timeout: 360_000 }, () => {
  test("founds no second group while its new pods cannot reach the old", async (context) => {
    const platform = await Platform.open(context, { isInsecure, hasFirewall: true });
    const old = await platform.startThree();
    await old[0].ask("put a");
    const hosts = old.map(() => platform.newHost());
    platform.cut(
      hosts,
      old.map(({ host }) => host),
    );
    const next = hosts.map((host) => platform.start({ host }));
    for (const pod of next) await pod.says(/127\.0\.1\.[123]:\d+ does not answer/);
    // A founding takes 1 s. The simulator shows that they also wait beyond the 30 s for an unnamed address.
    await delay(sized(3000, 3000, 30_000));
    context.expect(outputOf(next)).not.toMatch(/^(ready|founded)/m);
    await old[1].ask("put b");

    platform.heal();
    await allReady(next);
    await platform.stop(old, "SIGTERM");
    await expectOneGroup(context, next, "a,b");
    for (const { origins } of next) context.expect(origins).toEqual(old[0].origins);
  });

  test("waits for a listed address that nobody has, unless it is told to ignore that", async (context) => {
    const platform = await Platform.open(context, { isInsecure });
    const dead = platform.newHost();
    platform.list(dead);
    const waiting = platform.start({ variables: one });
    const QUORATE_IGNORE = await waiting.says(
      /does not answer, .* set QUORATE_IGNORE=(\S+) on all/,
    );
    context.expect(QUORATE_IGNORE).toBe(`${dead}:${platform.port}`);
    await platform.stop([waiting], "SIGKILL");
    context.expect(waiting.process.output).not.toContain("has founded");

    await platform.start({ variables: { QUORATE_IGNORE, ...one } }).ready();
  });

  test("continues by itself if all old pods are killed once all new ones are ready", async (context) => {
    const platform = await Platform.open(context, { isInsecure, hasTarget: true });
    const old = await platform.startThree();
    await platform.untilNamed(3);
    await old[0].ask("put a");
    const next = await platform.startThree();
    await platform.stop(old, "SIGKILL");
    // If none of the new pods votes yet, the warning adds that the old ones may still run.
    await Promise.any(next.map((pod) => pod.says(/has lost its majority, .* may be lost/)));
    for (const pod of next) await pod.says(/^joined [^]*^joined .*\n/m);
    await next[0].ask("put b");
    await expectOneGroup(context, next, "a,b");
    context.expect(outputOf(next).match(/^continued/gm)).toHaveLength(1);
    await next[0].seesVoters(3);
  });

  test("loses nothing if two of three are killed one after the other, and then replaced", async (context) => {
    const platform = await Platform.open(context, { isInsecure, hasTarget: true });
    const [first, second, survivor] = await platform.startThree();
    await platform.untilNamed(3);
    await first.ask("put a");
    await platform.stop([first], "SIGKILL");
    await second.ask("put b");
    await platform.stop([second], "SIGKILL");
    const next = await allReady([platform.start(), platform.start()]);
    await survivor.says(continuation);
    await survivor.ask("put c");
    await expectOneGroup(context, [survivor, ...next], "a,b,c");
    await survivor.seesVoters(3);
  });

  test("keeps its group if rollouts kill each pod as soon as a new one is ready", async (context) => {
    const platform = await Platform.open(context);
    const running: Pod[] = await platform.startThree();
    const origins = running[0]?.origins;
    const keys = ["a", "b", "c", "d", "e", "f"];
    for (const key of keys) {
      const pod = await platform.start().ready();
      await platform.stop(running.splice(0, 1), "SIGKILL");
      running.push(pod);
      await pod.ask(`put ${key}`);
      context.expect(pod.origins).toEqual(origins);
    }
    await expectOneGroup(context, running, keys.join());
  });

  test("keeps its one old pod serving while a new version crashes", async (context) => {
    const platform = await Platform.open(context);
    const old = await platform.start({ variables: one }).ready();
    for (const [key, signal] of [
      ["a", "SIGKILL"],
      ["b", "SIGUSR2"],
    ] as const) {
      const crasher = await platform.start({ variables: { END: "exception", ...one } }).ready();
      // It runs for longer than the 3 s of health after which a learner is usually promoted.
      await delay(5000);
      await platform.stop([crasher], signal);
      await old.ask(`put ${key}`);
    }
    context.expect([await old.ask("keys"), old.origins.length]).toEqual(["a,b", 1]);
  });
});

// This runs by itself, since the old pods wait for no more than 25 s.
test("a service keeps its data through a drain whose replacements start late", async (context) => {
  const platform = await Platform.open(context);
  const old = await platform.startThree();
  await old[0].ask("put a");
  const drained = platform.stop(old, "SIGTERM");
  await delay(3000);
  const next = await platform.startThree();
  await drained;
  await expectOneGroup(context, next, "a");
  for (const { origins } of next) context.expect(origins).toEqual(old[0].origins);
});
