import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { Client, connectStore, type NodeStatus } from "@quorate/client";
import { expect, test, type TestContext } from "vitest";
import type { Subprocess } from "../../../../scripts/processes/group.ts";
import { NameServer } from "../../../../scripts/processes/name-server.ts";
import { Instances, until } from "../instances.ts";
import { KeptKeys } from "../kept-keys.ts";
import { Load } from "../load.ts";
import { earlierPrograms, programsOfSecondTier } from "../releases.ts";
import { prepareRollBack } from "../roll-back.ts";
import { digestEveryCount, oftenSnapshots, unpack } from "../upgrading-group.ts";

const flags = [...oftenSnapshots, "--digest-every-count", String(digestEveryCount)];

/** Starts a name server. Returns the variables that look up a name there, and how to list places under it. */
async function namesOf(group: Instances, context: TestContext) {
  const names = await NameServer.start();
  context.onTestFinished(() => names.close());
  return {
    discoverBy: (name: string): Record<string, string> => ({
      QUORATE_DISCOVER: `dns://${names.address}/${group.address(1).replace("127.0.0.1", name)}`,
    }),
    list: (name: string, places: Iterable<number>): void => {
      const hosts = Array.from(places, (place) => `127.0.0.${place}`);
      names.records.set(name, hosts);
    },
  };
}

const withBackups = new Map(earlierPrograms("QUORATE_BACKUP"));

// The first setting is run with both releases, and one release is enough for each of the others.
const cases = Object.entries({
  "a name, with a target,": earlierPrograms("QUORATE_DISCOVER"),
  "a list": programsOfSecondTier("QUORATE_DISCOVER").slice(-1),
  "a name": programsOfSecondTier("QUORATE_DISCOVER").slice(-1),
}).flatMap(([setting, programs]) =>
  programs.map(([commit, packed]) => [commit, setting, packed] as const),
);

/** Makes a target, and returns the variables with which its claim is renewed every 2 s. */
async function targetOf({ directory }: Instances): Promise<Record<string, string>> {
  const QUORATE_BACKUP = join(directory, "target");
  await mkdir(QUORATE_BACKUP);
  return { QUORATE_BACKUP, QUORATE_BACKUP_INTERVAL_MS: "2000", QUORATE_LOSS_WAIT_MS: "10000" };
}

/** The step that keeps the arbiter through an upgrade. 0.3.0, which has no backups, refuses this value. */
const withArbiter = { QUORATE_ON_LOSS: "auto" };

function namesThree({ forming }: NodeStatus): boolean {
  return forming?.arbiter?.kind === "target" && forming.arbiter.voters.length === 3;
}

/** The variables of all instances, and how they are listed. */
interface Surroundings {
  readonly env: Record<string, string>;
  readonly list: (name: string, places: Iterable<number>) => void;
}

/** Starts three instances of `earlier` under load, and returns the steps of which a deploy is made. */
async function deploy(
  context: TestContext,
  group: Instances,
  earlier: object,
  { env, list }: Surroundings,
) {
  const running = new Map<number, Subprocess>();
  const lives: Subprocess[] = [];
  const start = async (place: number, version: object): Promise<void> => {
    if (version === earlier) prepareRollBack(group.dataDir(place));
    const life = group.start(place, flags, { ...version, env });
    running.set(place, life);
    list("peers.test", running.keys());
    lives.push(life);
    await group.ready(place);
  };
  await Promise.all([1, 2, 3].map((place) => start(place, earlier)));
  const origin = (await group.status(1)).origin?.id;
  const endpoints = [1, 2, 3, 4].map((place) => group.url(place));
  const client = new Client({ endpoints, timeoutMs: 120_000 });
  context.onTestFinished(() => client.close());
  const [load, kept] = [new Load(endpoints), new KeptKeys(client)];

  /** Waits until the three that run are the voters, and have compared their states after new writes. */
  const agreed = async (): Promise<void> => {
    const after = (await client.put("mark", "")).index + 2 * digestEveryCount;
    await load.progress(2 * digestEveryCount);
    for (const place of running.keys()) {
      await load.readsAt(group.url(place), 1);
      await group.status(place, ({ id, voters, digest }) => {
        const isVoter = voters.length === 3 && voters.includes(id);
        return isVoter && digest !== undefined && digest.index > after && digest.agree.length > 1;
      });
    }
  };
  /** As in a deploy: a new instance without data is ready, and then an old one leaves with its disk. */
  const replace = async (old: number, place: number, version: object): Promise<void> => {
    await start(place, version);
    await load.progress(3);
    expect(await group.stop(old)).toEqual({ status: 0, signal: null });
    running.delete(old);
    list("peers.test", running.keys());
    await rm(group.dataDir(old), { recursive: true });
    await agreed();
  };
  const lead = async (place: number): Promise<void> => {
    const { id } = await group.status(place);
    await until(`place ${place} leads`, async () => {
      return (await client.transferLeadership(id).catch(() => 0)) === id;
    });
  };
  const saved = async (): Promise<void> => {
    const { index } = await client.put("mark", "");
    await group.status(2, ({ forming }) => (forming?.backup?.index ?? 0) >= index);
  };
  return { running, lives, origin, load, kept, start, agreed, replace, lead, saved };
}

test.for(cases)(
  "instances of %s that meet by %s are replaced one by one under load",
  async ([commit, setting, packed], context) => {
    const [earlier, present] = [{ program: await unpack(packed) }, {}];
    const group = await Instances.prepare(context);
    const { discoverBy, list } = await namesOf(group, context);
    const hasTarget = setting.includes("target");
    const hasArbiter = hasTarget && withBackups.has(commit);
    const env = {
      ...(hasArbiter && withArbiter),
      ...(setting !== "a list" && discoverBy("peers.test")),
      ...(hasTarget && (await targetOf(group))),
    };
    const { running, lives, origin, load, kept, start, agreed, replace, lead, saved } =
      await deploy(context, group, earlier, { env, list });

    // Each version takes in a newcomer of the other, which gets a snapshot, and then leaves as the leader.
    await load.progress(100);
    await lead(1);
    await replace(1, 4, present);
    await lead(4);
    await replace(4, 1, earlier);

    // Each version takes over the directory of one of the other that was killed.
    for (const version of [present, earlier, present]) {
      await load.progress(3);
      await running.get(2)?.kill();
      await start(2, version);
      await agreed();
    }
    await lead(2);
    await replace(3, 4, present);
    await replace(1, 3, present);
    if (hasArbiter) await group.status(2, namesThree);
    if (hasTarget) await saved();

    // The whole group goes back, with new and with old directories, and is then upgraded again.
    for (const version of withBackups.has(commit) ? [earlier, present] : []) {
      await replace(3, 1, version);
      await load.progress(3);
      await running.get(2)?.kill();
      await start(2, version);
      await agreed();
      await replace(4, 3, version);
      await replace(1, 4, version);
      if (hasTarget) await saved();
    }
    if (hasArbiter) await group.status(2, namesThree);

    await Promise.all([load.stop(), kept.stop()]);
    const last = [...running.keys()];
    expect(await load.check(last.map((place) => group.url(place)))).toEqual([]);
    for (const place of last) {
      await kept.expectAt(group.url(place));
      expect((await group.status(place)).origin?.id).toBe(origin);
    }
    for (const { stdout } of lives) expect(stdout).not.toMatch(/diverged|states_differ/);
    if (setting === "a list") return;

    // The group has taken up its name, and so keeps out another service that finds its addresses.
    list("other.test", running.keys());
    const stranger = group.start(5, flags, { env: discoverBy("other.test") });
    await stranger.printed(/belongs to the service \W+peers\.test/);
  },
);

test.for([...withBackups])(
  "%s and the present version begin from each other's backups",
  async ([, packed], context) => {
    const [earlier, present] = [{ program: await unpack(packed) }, {}];
    const group = await Instances.prepare(context);
    const env = { ...(await targetOf(group)), ...withArbiter, QUORATE_EXPECT: "1" };
    const lives = [
      [earlier, "SIGKILL"],
      [present, "SIGKILL"],
      [earlier, "SIGTERM"],
      [present, "SIGTERM"],
      [earlier, "SIGKILL"],
    ] as const;
    for (const [count, [version, signal]] of lives.entries()) {
      const life = group.start(1, [], { ...version, env });
      await group.ready(1);
      const store = await connectStore({ endpoints: [group.url(1)], timeoutMs: 120_000 });
      expect(await store.increment("lives")).toBe(count + 1);
      await store.close();
      const { appliedIndex } = await group.status(1);
      await group.status(1, ({ forming }) => (forming?.backup?.index ?? 0) >= appliedIndex);
      await life.stop(signal);
      await rm(group.dataDir(1), { recursive: true });
    }
  },
);

/** Makes a process slow to list its target, so that it writes the last claim if all end together. */
const slowListing = `--import=data:text/javascript,${encodeURIComponent(`
  import fs from "node:fs/promises";
  import { syncBuiltinESMExports } from "node:module";
  import { setTimeout } from "node:timers/promises";
  const { readdir } = fs;
  fs.readdir = async (path, options) => {
    if (path === process.env.QUORATE_BACKUP) await setTimeout(200);
    return readdir(path, options);
  };
  syncBuiltinESMExports();`)}`;

/** How many of three instances are upgraded, and the version of their leader. */
const halfWays = [...withBackups].flatMap(([commit, packed]) =>
  [1, 2].flatMap((count) =>
    ["earlier", "present"].map((leader) => [commit, count, leader, packed] as const),
  ),
);

test.for(halfWays)(
  "a group of %s with %i upgraded instances releases its claim under a leader of the %s version",
  async ([, count, leader, packed], context) => {
    const earlier = { program: await unpack(packed) };
    const group = await Instances.prepare(context);
    const [env, places] = [await targetOf(group), [1, 2, 3]];
    const present = { env: { ...env, NODE_OPTIONS: slowListing } };
    for (const place of places) {
      group.start(place, [], place > count ? { ...earlier, env } : present);
    }
    await group.ready(...places);
    const endpoints = places.map((place) => group.url(place));
    const client = new Client({ endpoints, timeoutMs: 120_000 });
    context.onTestFinished(() => client.close());
    const { id } = await group.status(leader === "earlier" ? 3 : 1);
    await until(
      "it leads",
      async () => (await client.transferLeadership(id).catch(() => 0)) === id,
    );
    const { index } = await client.put("mark", "");
    await group.status(1, ({ forming }) => (forming?.backup?.index ?? 0) >= index);
    const store = await connectStore({ endpoints, timeoutMs: 120_000 });
    await store.increment("lives");
    await store.close();

    await Promise.all(places.map((place) => group.stop(place)));
    const target = join(group.directory, "target");
    const names = (await readdir(target)).filter((name) => /^claim-\d+\.json$/.test(name)).sort();
    const claims = await Promise.all(names.map((name) => readFile(join(target, name), "utf8")));
    expect(JSON.parse(claims.at(-1) ?? ""), claims.join("")).toMatchObject({ holdMs: 0 });

    group.start(4, [], { env });
    await group.ready(4);
    const next = await connectStore({ endpoints: [group.url(4)], timeoutMs: 120_000 });
    context.onTestFinished(() => next.close());
    expect(await next.increment("lives")).toBe(2);
  },
);
