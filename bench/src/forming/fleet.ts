import { randomBytes } from "node:crypto";
import { mkdtempSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "@quorate/app/testing";
import { assert } from "@quorate/core";
import type { NameServer } from "@quorate/scripts/name-server";
import { ProcessGroup, type ProcessOptions } from "@quorate/scripts/processes";
import { TaskProcess } from "../task-process.ts";
import type { Launch, Said, Task } from "./instance-process.ts";

/** A process with a store, which handles no signal. It is ready once its first write is done. */
export class StoreProcess extends TaskProcess<Task> {
  constructor(
    processes: ProcessGroup,
    launch: Launch,
    onWrite: (writeMs: number) => void = () => {},
    setting?: ProcessOptions,
  ) {
    super(processes, new URL("instance-process.js", import.meta.url), launch, setting);
    this.child.onMessage((said: Said) => {
      if ("writeMs" in said) onWrite(said.writeMs);
    });
  }

  /** Resolves with the milliseconds from `signal` until the process has ended. */
  async stop(signal: NodeJS.Signals): Promise<number> {
    const startMs = performance.now();
    await this.child.stop(signal);
    return performance.now() - startMs;
  }

  /** Has the process call `process.exit()`, and resolves with the milliseconds until it has ended. */
  async exit(): Promise<number> {
    const startMs = performance.now();
    this.child.send(["exit"]);
    const { status } = await this.child.exited;
    assert(status === 0, "the process exits with status 0");
    return performance.now() - startMs;
  }
}

/** What all instances of a fleet have in common. */
export interface FleetOptions {
  /** That option of every store. */
  readonly thread?: boolean | undefined;
  /** The URL of another build of the package, which they use instead of this one. */
  readonly library?: string | undefined;
  /** The name server through which they find one another, instead of a file. */
  readonly names?: NameServer;
  readonly setting?: ProcessOptions;
}

/** The instances of one group, each with an empty folder. They find one another through a file. */
export class Fleet {
  /** The longest write that any of them has told of since this was last set, in milliseconds. */
  longestWriteMs = 0;
  /** The options for backups, of the instances that start from now on. */
  backups: NonNullable<Launch["group"]>["backups"];
  readonly #addresses = new Map<StoreProcess, string>();
  readonly #secret = randomBytes(32).toString("base64url");
  readonly #processes: ProcessGroup;
  readonly #dir: string;
  readonly #options: FleetOptions;

  /**
   * Calls `work` with a fleet below `parent`, and kills what is left of it afterwards. `thread` is that
   * option of every store.
   */
  static async with<T>(
    parent: string,
    work: (fleet: Fleet) => Promise<T>,
    thread?: boolean,
  ): Promise<T> {
    return ProcessGroup.with((processes) => work(new Fleet(processes, parent, { thread })));
  }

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

  /** Starts `count` instances at once, and resolves with the milliseconds until the last was ready. */
  async start(count: number, isHost = false): Promise<number> {
    const listPath = join(this.#dir, "list");
    const addresses = (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
    const listed = [...this.#addresses.values(), ...addresses];
    const { names, setting } = this.#options;
    names?.records.set("machine.test", ["127.0.0.1"]).set(
      "peers.test",
      listed.map((address) => ({ host: "machine.test", port: Number(address.split(":")[1]) })),
    );
    writeFileSync(`${listPath}.new`, listed.join("\n"));
    renameSync(`${listPath}.new`, listPath);
    const readies = addresses.map((listen) => {
      const dataDir = mkdtempSync(join(this.#dir, "instance-"));
      const instance = new StoreProcess(
        this.#processes,
        {
          dataDir,
          library: this.#options.library,
          group: {
            listen,
            secret: this.#secret,
            listPath,
            discover: names && `srv://${names.address}/peers.test`,
            isHost,
            thread: this.#options.thread,
            backups: this.backups,
          },
        },
        (writeMs) => (this.longestWriteMs = Math.max(this.longestWriteMs, writeMs)),
        setting,
      );
      this.#addresses.set(instance, listen);
      return instance.ready;
    });
    return Math.max(...(await Promise.all(readies)));
  }

  /** Resolves with the milliseconds from `signal` until `instance` has ended. */
  stop(instance: StoreProcess, signal: NodeJS.Signals = "SIGTERM"): Promise<number> {
    this.#addresses.delete(instance);
    return instance.stop(signal);
  }
}
