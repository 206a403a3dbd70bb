// Three processes of notes-member.mjs under load, and what their writers were told.
import { join } from "node:path";
import type { ReplicaStatus } from "@quorate/runtime";
import { expect, onTestFinished } from "vitest";
import type { Subprocess } from "../../../../scripts/processes/group.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { freeAddresses } from "../../../node/test/tcp-nodes.ts";
import { until } from "../../../node/test/until.ts";
import { digestEveryCount } from "../upgrading-group.ts";

const script = new URL("notes-member.mjs", import.meta.url);
const ids = [1, 2, 3];
const commands = ["add", "rebind", "regret", "find", "random", "peek", "duplicate", "now"] as const;

/** Which program a member runs. Without the URL of a release's `library`, it is the present one. */
export interface Version {
  readonly library?: string;
  readonly formatMax?: number;
}

/** A command that was answered: with the id of its note, or with the message of its error. */
export interface Write {
  /** How many commands had begun before it. */
  readonly number: number;
  readonly command: (typeof commands)[number];
  readonly key: string;
  readonly id?: number;
  readonly thrown?: string;
}

interface Calls {
  write(command: Write["command"], key: string): Pick<Write, "id" | "thrown">;
  rows(): { readonly id: number; readonly key: string; readonly data: string }[];
  found(): string[];
  status(): ReplicaStatus;
  transfer(to: number): unknown;
  snapshot(): unknown;
}

interface Reply {
  readonly number: number;
  readonly result?: unknown;
  readonly error?: string;
}

export class NotesGroup {
  /** In the order of their answers. */
  readonly writes: Write[] = [];
  begunCount = 0;
  readonly #processes = testProcesses();
  readonly #directory = this.#processes.directory();
  readonly #cluster: Readonly<Record<number, string>>;
  readonly #serving = new Map<number, Subprocess>();
  readonly #lives: Subprocess[] = [];
  #writers: Promise<void>[] = [];
  #isLoaded = false;
  #callCount = 0;

  private constructor(addresses: readonly string[]) {
    this.#cluster = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  }

  /** Starts all members with `version`, and the load. */
  static async start(version: Version): Promise<NotesGroup> {
    const group = new NotesGroup(await freeAddresses(ids.length));
    await Promise.all(ids.map((id) => group.start(id, version)));
    group.#isLoaded = true;
    group.#writers = ids.map(() => group.#keepWriting());
    onTestFinished(() => void (group.#isLoaded = false));
    return group;
  }

  /** All that was printed by the processes that have served. */
  get output(): string {
    return this.#lives.map(({ output }) => output).join("");
  }

  /** Starts a process on the directory of member `id`, and does not wait for it. */
  launch(id: number, version: Version): Subprocess {
    const options = {
      ...{ id, cluster: this.#cluster, dataDir: join(this.#directory, String(id)), tickMs: 50 },
      ...{ digestEveryCount, snapshotEveryCount: 50, snapshotTailCount: 5 },
      ...{ segmentBytes: 65_536, reserveBytes: 65_536, ...version },
    };
    return this.#processes.node([script, JSON.stringify(options)], { ipc: true });
  }

  async start(id: number, version: Version): Promise<void> {
    const life = this.launch(id, version);
    this.#lives.push(life);
    await life.printed(/started/);
    this.#serving.set(id, life);
  }

  /** Ends member `id` in the midst of its calls. */
  async stop(id: number, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const life = this.#serving.get(id);
    this.#serving.delete(id);
    await life?.stop(signal);
  }

  async call<Name extends keyof Calls>(
    id: number,
    name: Name,
    ...args: Parameters<Calls[Name]>
  ): Promise<ReturnType<Calls[Name]>> {
    const [life, number] = [this.#serving.get(id), ++this.#callCount];
    if (life === undefined) throw new Error(`member ${id} does not serve`);
    const reply = life.nextMessage<Reply>((message) => message.number === number);
    life.send({ number, name, args });
    const { result, error } = await reply;
    if (error !== undefined) throw new Error(error);
    return result as ReturnType<Calls[Name]>;
  }

  statuses(): Promise<ReplicaStatus[]> {
    return Promise.all([...this.#serving.keys()].map((id) => this.call(id, "status")));
  }

  /** Waits for the answers to `count` more commands. */
  progress(count: number): Promise<void> {
    const goal = this.writes.length + count;
    return until(`${count} more commands are answered`, () => this.writes.length >= goal);
  }

  /** Waits until each member has found that both others have its state, after entries that are yet to come. */
  async agreed(): Promise<void> {
    const indexes = (await this.statuses()).map(({ commitIndex }) => commitIndex);
    const index = Math.max(...indexes) + 2 * digestEveryCount;
    for (const id of ids) {
      await until(
        `member ${id} has the state of the others`,
        async () => {
          const { digest } = await this.call(id, "status");
          return digest !== undefined && digest.index > index && digest.agree.length === 2;
        },
        180_000,
      );
    }
  }

  /** Ends the load, and expects that all members have the same rows: one for each command that has returned. */
  async expectAllWrites(): Promise<void> {
    this.#isLoaded = false;
    await Promise.all(this.#writers);
    const expected = this.writes
      .flatMap(({ id, key }) => (id === undefined ? [] : [{ id, key, data: key }]))
      .toSorted((a, b) => a.id - b.id);
    const rows = await this.call(1, "rows");
    expect(rows).toMatchObject(expected);
    for (const id of ids) {
      expect(await this.call(id, "rows")).toEqual(rows);
      expect(await this.call(id, "found")).toEqual(expected.map(({ key }) => key));
    }
  }

  /** Repeats each command at the members in turn until one answers, so that every outcome is known. */
  async #keepWriting(): Promise<void> {
    while (this.#isLoaded) {
      const number = this.begunCount++;
      const command = commands[number % commands.length] ?? "add";
      const key = `note ${command} ${number}`;
      let turn = number;
      await until(`${key} is answered`, async () => {
        const id = ids[turn++ % ids.length] ?? 0;
        const answer = await this.call(id, "write", command, key).catch(() => undefined);
        if (answer !== undefined) this.writes.push({ number, command, key, ...answer });
        return answer !== undefined || this.#lives.every(({ isRunning }) => !isRunning);
      });
    }
  }
}
