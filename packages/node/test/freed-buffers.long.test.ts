import { createHash } from "node:crypto";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { at } from "@quorate/core";
import type { ReplicaStatus } from "@quorate/runtime";
import { expect, test } from "vitest";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { Authority } from "./certificates.ts";
import { freeAddresses } from "./tcp-nodes.ts";
import { until } from "./until.ts";

const ids = [1, 2, 3];
const script = fileURLToPath(new URL("freeing-child.mjs", import.meta.url));
/** Some of these commands share a buffer, and some span several chunks of a socket. */
const lengths = [4096, 600, 7000, 20_000, 4096, 150_000, 30, 9000];

interface Report extends ReplicaStatus {
  readonly chain: string;
  readonly restoreCount: number;
  readonly freedCount: number;
}

/** Three processes, and the state that they should have. */
class Chains {
  readonly #processes = testProcesses();
  readonly #directory = this.#processes.directory();
  readonly #children = new Map<number, Subprocess>();
  readonly #cluster: object;
  readonly #authority: Authority | undefined;
  #commandCount = 0;
  #chain = "";

  constructor(addresses: readonly string[], authority: Authority | undefined) {
    this.#cluster = Object.fromEntries(ids.map((id) => [id, addresses[id - 1]]));
    this.#authority = authority;
  }

  child(id: number): Subprocess {
    return this.#children.get(id) ?? expect.unreachable();
  }

  async start(id: number): Promise<void> {
    const authority = this.#authority;
    const options = JSON.stringify({
      id,
      cluster: this.#cluster,
      clusterId: "test",
      dataDir: join(this.#directory, String(id)),
      tls: authority && { ca: authority.ca, ...(await authority.node(id)) },
      tickMs: 20,
      // The test counts on each command being applied, so a busy machine must not depose a leader.
      raft: { electionTimeoutTicks: 150, checkQuorum: false },
      callTimeoutMs: 60_000,
      logTailBytes: 200_000,
      snapshotTailCount: 1,
      snapshotTailBytes: 1,
      snapshotKeepBytesMax: 1,
    });
    const child = this.#processes.start(process.execPath, [script, options], { ipc: true });
    this.#children.set(id, child);
    await child.nextMessage();
  }

  ask(id: number, call = "look", commands: readonly object[] = []): Promise<Report> {
    this.child(id).send({ call, commands });
    return this.child(id).nextMessage();
  }

  /** Waits until one of `among` leads, and has applied its log. */
  async leader(among: readonly number[]): Promise<number> {
    let leader = 0;
    await until("a node leads", async () => {
      const all = await Promise.all(among.map((id) => this.ask(id)));
      leader = at(all, 0).leader;
      const follows = (one: Report) => one.leader === leader && one.appliedIndex === one.last.index;
      return among.includes(leader) && all.every(follows);
    });
    return leader;
  }

  newCommands(): { length: number; text: string }[] {
    return Array.from({ length: 40 }, () => {
      const number = this.#commandCount++;
      return { length: at(lengths, number % lengths.length) + number, text: `${number},` };
    });
  }

  /** Writes about a megabyte in each round. */
  async write(id: number, roundCount = 4): Promise<void> {
    for (let round = 0; round < roundCount; round++) {
      const commands = this.newCommands();
      for (const { length, text } of commands) {
        const hash = createHash("sha1").update(this.#chain);
        this.#chain = hash.update(Buffer.alloc(length, text)).digest("hex");
      }
      expect((await this.ask(id, "write", commands)).chain).toBe(this.#chain);
    }
  }

  /** Writes while the followers catch up, and checks that all have the right state and have freed buffers. */
  async verify(leader: number): Promise<void> {
    for (let round = 0; round < 2; round++) {
      await this.write(leader, 2);
      const { appliedIndex } = await this.ask(leader);
      for (const id of ids) {
        await until("all apply", async () => (await this.ask(id)).appliedIndex >= appliedIndex);
        expect((await this.ask(id)).chain).toBe(this.#chain);
      }
    }
    for (const id of ids) expect((await this.ask(id)).freedCount).toBeGreaterThan(0);
  }
}

test.each(["TCP", "TLS"])(
  "over %s, replicas that free buffers keep the right state through faults",
  { timeout: 180_000 },
  async (kind) => {
    const authority = kind === "TLS" ? await Authority.create() : undefined;
    const group = new Chains(await freeAddresses(3), authority);
    await Promise.all(ids.map((id) => group.start(id)));
    const first = await group.leader(ids);
    const others = ids.filter((id) => id !== first);
    await group.verify(first);

    // A stopped follower leaves frames in the leader's socket and send queue.
    group.child(at(others, 0)).signal("SIGSTOP");
    await group.write(first, 12);
    group.child(at(others, 0)).signal("SIGCONT");
    await group.verify(first);

    // The leader appends commands that nobody gets, and the next leader cuts them from its log.
    await Promise.all(others.map((id) => group.child(id).kill()));
    const { last, commitIndex } = await group.ask(first, "begin", group.newCommands());
    expect(last.index).toBeGreaterThan(commitIndex);
    await until(
      "they are durable",
      async () => (await group.ask(first)).persistedIndex >= last.index,
    );
    group.child(first).signal("SIGSTOP");
    await Promise.all(others.map((id) => group.start(id)));
    const second = await group.leader(others);
    group.child(first).signal("SIGCONT");
    await group.verify(second);

    // A follower misses entries that only a snapshot still covers.
    await group.child(first).kill();
    await group.write(second);
    await group.ask(second, "snapshot");
    await group.start(first);
    await group.verify(second);
    expect((await group.ask(first)).restoreCount).toBeGreaterThan(0);
  },
);
