import { constants, PerformanceObserver } from "node:perf_hooks";
import { FileMeter } from "./file-meter.ts";
import { FrameMeter } from "./frame-meter.ts";
import { countSystemCalls } from "./system-calls.ts";

/** What the process of a replica has done since it started. */
export interface ReplicaCounts {
  readonly syncs: number;
  readonly frames: number;
  /** 0 if the system does not provide this. */
  readonly systemCalls: number;
  /** How often the garbage collector has marked the whole heap. */
  readonly fullCollections: number;
}

/** Counts everything that the single replica in this process does. Must be created before the replica. */
export class ReplicaMeters {
  readonly #directory: string;
  readonly #files = new FileMeter();
  readonly #frames = new FrameMeter();
  #fullCollections = 0;

  /** Starts to count. The replica's files are below `directory`, an absolute path. */
  constructor(directory: string) {
    this.#directory = directory;
    new PerformanceObserver((list) => {
      this.#fullCollections += list.getEntries().filter(isFullCollection).length;
    }).observe({ entryTypes: ["gc"] });
  }

  /** The counts so far. */
  read(): ReplicaCounts {
    const { syncs } = this.#files.below(this.#directory);
    const { frames } = this.#frames;
    return {
      syncs,
      frames,
      systemCalls: countSystemCalls(),
      fullCollections: this.#fullCollections,
    };
  }
}

function isFullCollection(entry: object): boolean {
  const detail: unknown = Reflect.get(entry, "detail");
  return Reflect.get(Object(detail), "kind") === constants.NODE_PERFORMANCE_GC_MAJOR;
}
