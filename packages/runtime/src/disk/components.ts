import type { Entry, Ticks } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { CoreOf } from "../api/core.ts";
import { CommandBuffers } from "../state/command-buffers.ts";
import { DiskBudget } from "./budget.ts";
import { DiskGuard } from "./guard.ts";
import { LogReader } from "./log-reader.ts";
import { DiskQueue } from "./queue.ts";

type UsedComponents = ComponentsWith<
  | "network"
  | "state"
  | "snapshots"
  | "borrower"
  | "disk"
  | "fileWatch"
  | "leadership"
  | "instrumentation",
  CoreOf<"disk">
>;

/** Writes entries to the log, drops old ones from memory, and reads those from the disk again. */
export class DiskComponents {
  readonly guard: DiskGuard;
  readonly queue: DiskQueue;
  readonly reader: LogReader;
  /** Present only if the state machine keeps no commands, and the platform can free buffers. */
  readonly buffers: CommandBuffers | undefined;
  readonly #components: UsedComponents;

  constructor(components: UsedComponents) {
    this.guard = new DiskGuard(components, newBudget(components));
    components.events.subscribe((event) => this.guard.observe(event));
    this.queue = new DiskQueue(components);
    this.reader = new LogReader(components);
    this.buffers = newBuffers(components);
    this.#components = components;
  }

  get needsTicks(): boolean {
    return this.guard.isFull || this.reader.needsTicks;
  }

  /** Starts to write what is queued. The messages with the same entries must have been sent. */
  flush(): void {
    this.buffers?.sweep();
    this.queue.flush();
    if (!this.queue.hasQueued) this.#components.runs.forget();
  }

  /** A snapshot replaces the log. */
  onInstall(): void {
    this.reader.onInstall();
    this.buffers?.giveUp();
  }

  /** `bytes` is the `totalEntryBytes` of `entries`. */
  onEntriesApplied(
    entries: readonly Entry[],
    bytes: number,
    results: readonly (Uint8Array | undefined)[],
  ): void {
    this.reader.onEntriesApplied(entries, bytes);
    this.buffers?.onResults(results);
    // `keepsCommands` can change: the store stops reporting false once a program has patched its `apply`.
    if (this.#components.options.stateMachine.keepsCommands !== false) this.buffers?.giveUp();
  }

  onTicks(count: Ticks): void {
    this.guard.onTicks(count);
    this.reader.onTicks();
  }

  stop(): Promise<unknown> {
    return Promise.all([this.guard.stop(), this.queue.stop(), this.reader.stop()]);
  }
}

function newBuffers(components: UsedComponents): CommandBuffers | undefined {
  const { buffers: port, stateMachine } = components.options;
  if (port === undefined || stateMachine.keepsCommands !== false) return undefined;
  return new CommandBuffers(components, port);
}

function newBudget(components: UsedComponents): DiskBudget | undefined {
  const { disk, segmentBytes } = components.options;
  if (disk.freeBytes === undefined || segmentBytes !== undefined) return undefined;
  return new DiskBudget(components, disk.freeBytes.bind(disk));
}
