// @module-tag long
import type { NodeId } from "@quorate/core";
import { SeededRandom } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import { endOf, Group, type Version } from "./group.ts";
import { nextFormats } from "./next-format.ts";

const ids = [1, 2, 3];
const newNames = ["b", "c", "d"];
const newest: Version = { commands: ["a", ...newNames], formats: nextFormats };

/** Deploys and rollbacks of program and library, stops, partitions, lost and repeated frames, and calls. */
class Deploys {
  readonly group: Group;
  readonly ends: { readonly name: string; readonly end: Promise<string> }[] = [];
  readonly #random: SeededRandom;

  constructor(seed: number) {
    this.group = new Group(seed);
    this.#random = new SeededRandom(seed);
  }

  async step(): Promise<void> {
    const { group } = this;
    const id = 1 + this.#below(3);
    const { version, replica } = group.node(id);
    const kind = this.#below(13);
    if (kind < 2) await this.#deploy(id);
    else if (kind === 2) await group.stop(id);
    else if (kind === 3) await group.start(id, version);
    else if (kind === 4) group.hub.isolate(id);
    else if (kind === 5) group.hub.meddle(() => [0, 2][this.#below(12)] ?? 1);
    else if (kind === 6) void endOf(replica.snapshot());
    else if (kind === 7) this.#heal();
    else if (kind === 8) await this.#deployLibrary(id);
    else for (const name of version.commands) this.#call(id, name);
    await group.run(25 * this.#below(16));
    this.#check();
  }

  /** Heals the group, and lets all run the newest version. */
  async finish(): Promise<void> {
    this.#heal();
    await this.group.run(1000);
    this.#check();
    for (const id of ids) await this.group.start(id, newest);
  }

  #check(): void {
    for (const id of ids) expect(this.group.failureOf(id), `node ${id}`).toBeUndefined();
  }

  /** An upgrade happens amid all faults. A rollback is calm, and must be safe if the command is unused. */
  async #deploy(id: NodeId): Promise<void> {
    const { group } = this;
    const { version } = group.node(id);
    const had = version.commands;
    const name = newNames[this.#below(newNames.length)] ?? "";
    if (!had.includes(name)) {
      await group.start(id, { ...version, commands: [...had, name] });
      return;
    }
    await this.calm();
    const isUsed = (await group.done(group.node(id).counts()))[name] !== undefined;
    await group.start(id, { ...version, commands: had.filter((each) => each !== name) });
    await group.run(1500);
    // Unless a snapshot covers every use, the way back is closed.
    if (isUsed && group.failureOf(id) !== undefined) await group.start(id, version);
  }

  /** The same for a version of Quorate with another format, which must be safe until the switch. */
  async #deployLibrary(id: NodeId): Promise<void> {
    const { group } = this;
    const { commands, formats } = group.node(id).version;
    if (formats === undefined) {
      await group.start(id, { commands, formats: nextFormats });
      return;
    }
    await this.calm();
    if (group.node(id).replica.status().format?.used === 1) await group.start(id, { commands });
    await group.run(1500);
  }

  /** Heals the group, starts what is down, and waits for all calls. */
  async calm(): Promise<void> {
    const { group } = this;
    this.#heal();
    for (const id of ids) {
      const { version, replica } = group.node(id);
      if (replica.status().state !== "running") await group.start(id, version);
    }
    await group.done(Promise.all(this.ends.map(({ end }) => end)));
    await group.run(2000);
    this.#check();
  }

  #call(id: NodeId, name: string): void {
    this.ends.push({ name, end: endOf(this.group.node(id).call(name)) });
  }

  #heal(): void {
    // Not `rejoin`, which leaves out the nodes that are down.
    for (const id of ids) this.group.hub.join(id, 1 + (id % 3));
    this.group.hub.meddle(() => 1);
  }

  #below(bound: number): number {
    return this.#random.uint32() % bound;
  }
}

const seeds = Array.from({ length: sized(1, 8, 1000) }, (_, at) => at + 1);

test.for(seeds)("deploys and rollbacks amid faults stop no member: seed %i", async (seed) => {
  const deploys = new Deploys(seed);
  const { group } = deploys;
  for (const id of ids) {
    const commands = ["a", ...newNames.slice(id - 1)];
    await group.start(id, id === 1 ? { commands, formats: nextFormats } : { commands });
  }
  await deploys.calm();
  for (let step = 0; step < 60; step++) await deploys.step();
  await deploys.finish();
  for (const name of newest.commands) expect(await group.call(1, name)).toBe("done");
  await group.run(1500);
  for (const id of ids) expect(group.node(id).replica.status().format?.used).toBe(2);
  const counts = await group.done(group.node(2).counts());
  for (const name of newest.commands) {
    const calls = deploys.ends.filter((call) => call.name === name);
    const ends = await group.done(Promise.all(calls.map(({ end }) => end)));
    const count = (start: string): number => ends.filter((end) => end.startsWith(start)).length;
    expect(counts[name]).toBeGreaterThanOrEqual(1 + count("done"));
    expect(counts[name]).toBeLessThanOrEqual(1 + count("done") + count("unknown"));
    // All versions have the first.
    if (name === "a") expect(count("not-applied, unsupported_version")).toBe(0);
  }
});
