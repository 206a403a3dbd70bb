import { rm } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { MembersView, MemberWish, ReplicaStatus } from "@quorate/runtime";
import type { Subprocess } from "../../../../scripts/processes/group.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { freeAddresses } from "../../../node/test/tcp-nodes.ts";
import { until } from "../../../node/test/until.ts";
import { startCommand } from "../command-process.ts";

/** The calls of `witness-member.mjs`. */
interface Calls {
  add(name: string, paddingBytes: number): void;
  list(): string[];
  pour(bytes: number): number;
  status(): ReplicaStatus;
  members(): MembersView;
  change(change: MemberWish): MembersView;
  transfer(to: number): number;
}

interface Reply {
  readonly number: number;
  readonly result?: unknown;
  readonly error?: string;
}

interface Place {
  readonly address: string;
  readonly isWitness: boolean;
  readonly joins: boolean;
}

/** Members with state and `quorate witness`, each in a process of its own, with default options. */
export class WitnessedGroup {
  readonly #processes = testProcesses();
  readonly #directory = this.#processes.directory();
  readonly #keepsNothing: boolean;
  readonly #places = new Map<number, Place>();
  readonly #running = new Map<number, Subprocess>();
  #callCount = 0;

  private constructor(keepsNothing: boolean) {
    this.#keepsNothing = keepsNothing;
  }

  /** Returns a group that has not started. The last of its first `size` members is a witness. */
  static async prepare({
    size = 3,
    keepsNothing = false,
    joinsLater = false,
  } = {}): Promise<WitnessedGroup> {
    const group = new WitnessedGroup(keepsNothing);
    for (const [offset, address] of (await freeAddresses(size)).entries()) {
      const isWitness = offset === size - 1;
      group.#places.set(offset + 1, { address, isWitness, joins: isWitness && joinsLater });
    }
    return group;
  }

  /** The members with state that run, and are not paused. */
  get serving(): number[] {
    return [...this.#running]
      .filter(
        ([id, { isRunning, isPaused }]) => isRunning && !isPaused && !this.placeOf(id).isWitness,
      )
      .map(([id]) => id);
  }

  placeOf(id: number): Place {
    const place = this.#places.get(id);
    if (place === undefined) throw new Error(`there is no node ${id}`);
    return place;
  }

  processOf(id: number): Subprocess {
    const child = this.#running.get(id);
    if (child === undefined) throw new Error(`node ${id} has not started`);
    return child;
  }

  dataDirOf(id: number): string {
    return join(this.#directory, String(id));
  }

  /** Starts node `id`. `library` may be the URL of a release's program, which is also its command. */
  async start(id: number, library = "quorate"): Promise<void> {
    const { isWitness, joins } = this.placeOf(id);
    const cluster = [...this.#places]
      .filter(([other, place]) => (joins ? other === id : !place.joins))
      .map(([other, { address }]) => [other, address] as const);
    const dataDir = this.dataDirOf(id);
    const list = cluster.map((member) => member.join("=")).join(",");
    const flags = ["--id", String(id), "--cluster", list, "--data-dir", dataDir];
    const options = { id, cluster: Object.fromEntries(cluster), dataDir, join: joins };
    const settings = JSON.stringify({ ...options, library, keepsNothing: this.#keepsNothing });
    const setting = { program: library === "quorate" ? undefined : fileURLToPath(library) };
    const child = isWitness
      ? startCommand(["witness", ...flags, ...(joins ? ["--join"] : [])], setting, this.#processes)
      : this.#processes.node([new URL("witness-member.mjs", import.meta.url), settings], {
          ipc: true,
        });
    await child.printed(isWitness ? /runs as a witness/ : /^started$/m);
    this.#running.set(id, child);
  }

  /** Starts the first members, and waits until each is recorded with its log. */
  async startAll(library?: string): Promise<void> {
    const ids = [...this.#places.keys()];
    await Promise.all(ids.map((id) => this.start(id, library)));
    await until("all members are known", async () => {
      const { members } = await this.call(1, "members");
      return (
        members.length === ids.length &&
        members.every(({ incarnation }) => incarnation !== undefined)
      );
    });
  }

  /** Kills node `id`, and deletes its data. */
  async wipe(id: number): Promise<void> {
    await this.processOf(id).kill();
    await rm(this.dataDirOf(id), { recursive: true });
  }

  /** Starts a node of the same kind at the address of `oldId`, and swaps the two. Returns the new id. */
  async replace(oldId: number): Promise<number> {
    const [via = 0] = this.serving;
    const id = this.#places.size + 1;
    const place = this.placeOf(oldId);
    this.#places.set(id, { ...place, joins: true });
    await this.start(id);
    const change = { kind: "replace", id: oldId, by: { id, address: place.address } } as const;
    await this.insist(via, "change", change);
    return id;
  }

  /** Waits until a member with state leads, and returns its id. */
  async leader(): Promise<number> {
    let leader: number | undefined;
    await until("a member with state leads", async () => {
      const statuses = await Promise.all(this.serving.map((id) => this.call(id, "status")));
      leader = statuses.find(({ role }) => role === "leader")?.id;
      return leader !== undefined;
    });
    return leader ?? 0;
  }

  async call<Name extends keyof Calls>(
    id: number,
    name: Name,
    ...args: Parameters<Calls[Name]>
  ): Promise<ReturnType<Calls[Name]>> {
    const [child, number] = [this.processOf(id), ++this.#callCount];
    const reply = child.nextMessage<Reply>((message) => message.number === number);
    child.send({ number, name, args });
    const { result, error } = await reply;
    if (error !== undefined) throw new Error(error);
    return result as ReturnType<Calls[Name]>;
  }

  /** Repeats a call until it succeeds, since a change of leader may fail any call. */
  async insist<Name extends keyof Calls>(
    id: number,
    name: Name,
    ...args: Parameters<Calls[Name]>
  ): Promise<ReturnType<Calls[Name]>> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.call(id, name, ...args);
      } catch (error) {
        if (attempt === 10) throw error;
      }
    }
  }
}
