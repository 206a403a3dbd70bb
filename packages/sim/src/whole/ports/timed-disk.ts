import { ignoreError, RaftError } from "@quorate/core";
import type { Disk, DiskFile } from "@quorate/runtime";
import type { DiskFault, DiskOperation, MemoryDisk } from "@quorate/wal/testing";
import { bytesOf } from "@quorate/wire";
import type { Life, Microseconds, Timeline } from "./timeline.ts";

/** What a call does on a disk: it reads or changes something. */
export type DiskCall = DiskOperation["kind"] | "list" | "open" | "size" | "read" | "close";

/** All calls. */
export const diskCalls: readonly DiskCall[] = [
  "list",
  "open",
  "size",
  "read",
  "close",
  "create",
  "write",
  "truncate",
  "sync",
  "rename",
  "remove",
  "sync-directory",
];

/** The calls that change something, or make it durable. Only these can spring a trap. */
export const changingCalls: ReadonlySet<DiskCall> = new Set([
  "create",
  "write",
  "truncate",
  "sync",
  "rename",
  "remove",
  "sync-directory",
]);

/** Whether a call has to wait for the disk itself. */
export function isSlowCall(call: DiskCall): boolean {
  return call === "write" || call === "sync" || call === "sync-directory";
}

/**
 * What can go wrong with a call: what a `MemoryDisk` does to one that changes something, or for any call:
 *
 * - `refuse`: the call fails before it has begun, as for want of a file descriptor.
 * - `fail-after`: the call has its effect, and yet reports an error.
 */
export type CallFault = DiskFault | "refuse" | "fail-after";

/** What a world decides about the disk of one process. */
export interface DiskDeps {
  /** How long call `number` of this process takes, which writes `bytes`. */
  latency(call: DiskCall, number: number, bytes: number): Microseconds;
  /**
   * A call is about to take effect. If this returns a fault, it applies to the call; if the process has ended
   * by the time this returns, nothing more happens. `isOfLog` says whether the call is on an open file that
   * has the name of a segment by now.
   */
  before(call: DiskCall, name: string, isOfLog: boolean): CallFault | undefined;
  /** A call has taken effect, but has not been reported yet. */
  after(call: DiskCall, name: string): void;
  /** Stands between the process and each `read` of the file `name`. */
  reading?(name: string, read: () => Promise<Uint8Array>): Promise<Uint8Array>;
}

/** A call in progress. */
interface InFlight<T = unknown> {
  readonly call: DiskCall;
  readonly take: () => Promise<T>;
}

/**
 * The disk of one process. Every call takes some time, takes effect at the end of it, and is then reported.
 * If the process ends meanwhile, it gets no report, and its calls may or may not have taken effect.
 */
export class TimedDisk implements Disk {
  /** @internal */
  readonly opensTwice: boolean = true;
  readonly #memory: MemoryDisk;
  readonly #timeline: Timeline;
  readonly #life: Life;
  readonly #deps: DiskDeps;
  readonly #inFlight = new Set<InFlight>();
  /** The temporary names under which files were opened that have since become segments. */
  readonly #becameSegments = new Set<string>();
  #madeCount = 0;
  #openCount = 0;

  constructor(memory: MemoryDisk, timeline: Timeline, life: Life, deps: DiskDeps) {
    memory.isStrict = true;
    this.#memory = memory;
    this.#timeline = timeline;
    this.#life = life;
    this.#deps = deps;
  }

  /** How many calls are in progress. */
  get callCount(): number {
    return this.#inFlight.size;
  }

  /** How many files are open. */
  get openCount(): number {
    return this.#openCount;
  }

  /** Completes each call in progress, with or without any effect. Used at the moment of a crash. */
  finish(takesEffect: (call: DiskCall) => boolean): void {
    const inFlight = [...this.#inFlight];
    this.#inFlight.clear();
    for (const { call, take } of inFlight) {
      // Nobody hears the result.
      if (takesEffect(call)) take().catch(ignoreError);
    }
  }

  list(): Promise<readonly string[]> {
    return this.#call("list", "", () => this.#memory.list());
  }

  freeBytes(): Promise<number> {
    return this.#call("list", "", () => this.#memory.freeBytes());
  }

  async create(name: string): Promise<DiskFile> {
    this.#becameSegments.delete(name);
    return this.#file(name, await this.#call("create", name, () => this.#memory.create(name)));
  }

  async open(name: string): Promise<DiskFile> {
    this.#becameSegments.delete(name);
    return this.#file(name, await this.#call("open", name, () => this.#memory.open(name)));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#call("rename", from, () => {
      if (to.endsWith(".wal")) this.#becameSegments.add(from);
      return this.#memory.rename(from, to);
    });
  }

  remove(name: string): Promise<void> {
    return this.#call("remove", name, () => this.#memory.remove(name));
  }

  syncDirectory(): Promise<void> {
    return this.#call("sync-directory", "", () => this.#memory.syncDirectory());
  }

  #file(name: string, file: DiskFile): DiskFile {
    this.#openCount += 1;
    // The caller may reuse its buffer only after the promise has settled.
    const write: DiskFile["write"] = (offset, chunks) =>
      this.#call("write", name, () => file.write(offset, chunks), bytesOf(chunks));
    const sync = (): Promise<void> => this.#call("sync", name, () => file.sync());
    return {
      size: () => this.#call("size", name, () => file.size()),
      read: (offset, length, spare) => {
        const read = (): Promise<Uint8Array> =>
          this.#call("read", name, () => file.read(offset, length, spare));
        return this.#deps.reading?.(name, read) ?? read();
      },
      write,
      sync,
      // In two steps, so that a crash can occur in between.
      writeSynced: async (offset, chunks) => {
        await write(offset, chunks);
        await sync();
      },
      truncate: (size) => this.#call("truncate", name, () => file.truncate(size)),
      close: () => {
        this.#openCount -= 1;
        return this.#call("close", name, () => file.close());
      },
    };
  }

  #take<T>({ call, take }: InFlight<T>, name: string, fault: CallFault | undefined): Promise<T> {
    const message = `${call} ${name}: the system has failed the call`;
    if (fault === "refuse") {
      return Promise.reject(new RaftError("storage_failed", message, { outcome: "not-applied" }));
    }
    if (fault === "fail-after") {
      return take().then(async (result) => {
        if (isFile(result)) await result.close();
        throw new RaftError("storage_failed", message);
      });
    }
    this.#memory.intercept = () => fault;
    const taken = take();
    this.#memory.intercept = undefined;
    return taken;
  }

  #call<T>(call: DiskCall, name: string, take: () => Promise<T>, bytes = 0): Promise<T> {
    return new Promise((resolve, reject) => {
      const inFlight = { call, take };
      this.#inFlight.add(inFlight);
      const latency = this.#deps.latency(call, ++this.#madeCount, bytes);
      const complete = (): void => {
        this.#inFlight.delete(inFlight);
        const isOfLog = name.endsWith(".wal") || this.#becameSegments.has(name);
        const fault = this.#deps.before(call, name, isOfLog);
        if (!this.#life.isAlive) return;
        const taken = this.#take(inFlight, name, fault);
        this.#deps.after(call, name);
        if (this.#life.isAlive) taken.then(resolve, reject);
        else taken.catch(ignoreError);
      };
      this.#timeline.add(latency, "disk", complete, this.#life);
    });
  }
}

function isFile(result: unknown): result is DiskFile {
  return typeof result === "object" && result !== null && "close" in result;
}
