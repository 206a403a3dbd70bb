import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "quorate/testing";
import { at } from "@quorate/scripts/at";
import type { ProcessGroup } from "@quorate/scripts/processes";
import { TaskProcess } from "../task-process.ts";
import type { Launch, Task } from "./instance-process.ts";

/** A process with a store, which handles no signal. It is ready once its first write is done. */
export type StoreProcess = TaskProcess<Task>;

const program = new URL("instance-process.ts", import.meta.url);

/** What all instances of a fleet have in common. */
export interface FleetOptions {
  /** That option of every store. */
  readonly thread?: boolean | undefined;
  /** The URL of another build of the package, which they use instead of this one. */
  readonly library?: string | undefined;
}

/** The instances of one group, each with an empty folder. They find one another through a file. */
export class Fleet {
  readonly #addresses = new Map<StoreProcess, string>();
  readonly #secret = randomBytes(32).toString("base64url");
  readonly #processes: ProcessGroup;
  readonly #dir: string;
  readonly #options: FleetOptions;

  /** A fleet below `parent` that ends with `processes`. */
  constructor(processes: ProcessGroup, parent: string, options: FleetOptions) {
    this.#options = options;
    this.#processes = processes;
    this.#dir = processes.directory(parent);
  }

  /** Oldest first. */
  get running(): StoreProcess[] {
    return [...this.#addresses.keys()];
  }

  /** Starts `count` instances at once, and resolves when all are ready. */
  async start(count: number): Promise<void> {
    const listPath = join(this.#dir, "list");
    const addresses = (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
    const listed = [...this.#addresses.values(), ...addresses];
    writeFileSync(`${listPath}.new`, listed.join("\n"));
    renameSync(`${listPath}.new`, listPath);
    const readies = addresses.map((listen) => {
      const dataDir = mkdtempSync(join(this.#dir, "instance-"));
      const launch: Launch = { dataDir, listen, secret: this.#secret, listPath, ...this.#options };
      const instance = new TaskProcess<Task>(this.#processes, program, launch);
      this.#addresses.set(instance, listen);
      return instance.ready;
    });
    await Promise.all(readies);
  }

  /** Resolves when `instance` has ended. */
  async stop(instance: StoreProcess, signal: NodeJS.Signals): Promise<void> {
    this.#addresses.delete(instance);
    await instance.child.stop(signal);
  }
}

/** An instance in each role. */
export type Roles = Readonly<Record<"the leader" | "a follower", StoreProcess>>;

/** Finds out who has which role now. Waits until all instances vote, and one of them leads. */
export async function rolesIn({ running }: Fleet): Promise<Roles> {
  for (const endMs = performance.now() + 60_000; ; await delay(50)) {
    const answers = await Promise.all(running.map((instance) => instance.ask("role")));
    const place = answers.findIndex(([leads]) => leads === 1);
    if (place >= 0 && answers.every(([, voterCount]) => voterCount === running.length)) {
      const next = (place + 1) % running.length;
      return { "the leader": at(running, place), "a follower": at(running, next) };
    }
    assert(performance.now() < endMs, "the group settles within a minute");
  }
}
