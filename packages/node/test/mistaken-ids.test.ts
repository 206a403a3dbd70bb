// @module-tag long
import { mkdtemp, rm } from "node:fs/promises";
import net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Replica } from "@quorate/runtime";
import { expect, onTestFinished, test } from "vitest";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import { welcomeFrame } from "../src/network/handshake.ts";
import { startMember } from "../src/replica/start.ts";
import type { StartOptions } from "../src/replica/options.ts";
import { elect, fastForward, steady } from "./elections.ts";
import { connectStranger, freeAddresses, helloBytes } from "./tcp-nodes.ts";
import { until } from "./until.ts";

type Options = Pick<StartOptions<void, void>, "id" | "cluster" | "clusterId">;

/** Starts a replica without a state, in an empty directory. It ends with the test. */
async function start(options: Options): Promise<Replica<void, void>> {
  const dataDir = await mkdtemp(join(tmpdir(), "quorate-"));
  const replica = await startMember<void, void>({
    clusterId: "test",
    dataDir,
    ...steady,
    leadsAlone: true,
    stateMachine: { apply: (entries) => entries.map(() => new Uint8Array(0)), query: () => {} },
    ...options,
  });
  onTestFinished(async () => {
    await replica.close();
    await rm(dataDir, { recursive: true });
  });
  return replica;
}

async function newCluster(): Promise<Record<1 | 2 | 3, string>> {
  const [one = "", two = "", three = ""] = await freeAddresses(3);
  return { 1: one, 2: two, 3: three };
}

longTest(
  "the log of a node that called under another's id is not recorded once that one answers",
  async () => {
    const cluster = await newCluster();
    const both = await Promise.all([start({ id: 1, cluster }), start({ id: 2, cluster })]);
    const [one] = both;
    await elect(both);
    await one.propose("a");
    for (const to of [1, 2] as const) {
      const wrong = connectStranger(cluster[to], helloBytes({ from: 3, to }));
      await until("the wrong node 3 is let in", () => wrong.received().length > 0);
    }
    // The right one answers, and has not called anybody yet.
    const right = new Uint8Array(16).fill(3);
    const server = net.createServer((socket) => {
      socket.on("error", () => socket.destroy());
      socket.once("data", () => socket.write(welcomeFrame(0, { incarnation: right })));
    });
    server.listen(Number(cluster[3].split(":")[1]), "127.0.0.1");
    onTestFinished(() => void server.close());
    await until("it is reached", () => both.every((each) => each.status().connected.includes(3)));
    for (const command of ["b", "c"]) await one.propose(command);
    await one.read();
    const recorded = () => one.members.list().members.find(({ id }) => id === 3)?.incarnation;
    expect(recorded()).toBeUndefined();
    for (const to of [1, 2] as const) {
      connectStranger(cluster[to], helloBytes({ from: 3, to, incarnation: right }));
    }
    await until("the right one is recorded", () => recorded() !== undefined);
  },
);

const strangers = [
  ["of another name", 3, "other"],
  ["with another id", 7, "test"],
] as const;

test.each(sampled(strangers, 1))(
  "a node %s at the address of a founder keeps no group from beginning",
  async (_, id, clusterId) => {
    const cluster = await newCluster();
    const other = await start({ id, clusterId, cluster: { [id]: cluster[3] } });
    await other.propose("a");
    const [one] = await Promise.all([start({ id: 1, cluster }), start({ id: 2, cluster })]);
    await fastForward("there is a leader", () => one.status().leader !== 0);
    expect(one.status().apart).toEqual([]);
  },
);
