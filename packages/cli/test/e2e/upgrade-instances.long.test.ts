import { rm } from "node:fs/promises";
import { Client } from "@quorate/client";
import { expect, test } from "vitest";
import type { Subprocess } from "../../../../scripts/processes/group.ts";
import { Instances, until } from "../instances.ts";
import { KeptKeys } from "../kept-keys.ts";
import { Load } from "../load.ts";
import { earlierPrograms } from "../releases.ts";
import { digestEveryCount, oftenSnapshots, unpack } from "../upgrading-group.ts";

const flags = [...oftenSnapshots, "--digest-every-count", String(digestEveryCount)];

test.for(earlierPrograms("QUORATE_DISCOVER"))(
  "instances of %s are replaced one by one under load",
  async ([, packed], context) => {
    const [earlier, present] = [{ program: await unpack(packed) }, {}];
    const group = await Instances.prepare(context);
    const running = new Map<number, Subprocess>();
    const lives: Subprocess[] = [];
    const start = async (place: number, version: object): Promise<void> => {
      const life = group.start(place, flags, version);
      running.set(place, life);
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
      expect(await group.stop(old)).toEqual({ status: 0, signal: null });
      running.delete(old);
      await rm(group.dataDir(old), { recursive: true });
      await agreed();
    };
    const lead = async (place: number): Promise<void> => {
      const { id } = await group.status(place);
      await until(`place ${place} leads`, async () => {
        return (await client.transferLeadership(id).catch(() => 0)) === id;
      });
    };

    // Each version takes in a newcomer of the other, which gets a snapshot, and then leaves as the leader.
    await load.progress(100);
    await lead(1);
    await replace(1, 4, present);
    await lead(4);
    await replace(4, 1, earlier);

    // The present version takes over the directory of one that was killed.
    await running.get(2)?.kill();
    await start(2, present);
    await agreed();
    await lead(2);
    await replace(3, 4, present);
    await replace(1, 3, present);

    await Promise.all([load.stop(), kept.stop()]);
    const last = [...running.keys()];
    expect(await load.check(last.map((place) => group.url(place)))).toEqual([]);
    for (const place of last) {
      await kept.expectAt(group.url(place));
      expect((await group.status(place)).origin?.id).toBe(origin);
    }
    for (const { stdout } of lives) expect(stdout).not.toMatch(/diverged|states_differ/);
  },
);
