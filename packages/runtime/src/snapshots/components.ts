import type { LogIndex } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { CoreOf } from "../api/core.ts";
import type { Entries } from "../base/resources.ts";
import { keptWithinMemory } from "../options/memory.ts";
import type { LogCompactor } from "./log-compactor.ts";
import { SnapshotReceiver } from "./receiver.ts";
import { SnapshotSender } from "./sender.ts";
import { Snapshotter } from "./snapshotter.ts";

type UsedComponents = ComponentsWith<
  "network" | "state" | "snapshots" | "disk" | "members" | "witnesses",
  CoreOf<"snapshots">
>;

/** Takes, sends and receives snapshots, and compacts the log. */
export class SnapshotComponents {
  readonly snapshotter: Snapshotter;
  readonly compactor: LogCompactor;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;

  constructor(components: UsedComponents, read: Entries) {
    this.snapshotter = new Snapshotter(keptWithinMemory(components.options), components, read);
    this.compactor = this.snapshotter.compactor;
    this.sender = new SnapshotSender(components);
    this.receiver = new SnapshotReceiver(components);
  }

  onApplied(index: LogIndex): void {
    this.receiver.onApplied(index);
    this.snapshotter.onApplied();
  }

  stop(): Promise<unknown> {
    return Promise.all([this.snapshotter.stop(), this.sender.stop(), this.receiver.stop()]);
  }
}
