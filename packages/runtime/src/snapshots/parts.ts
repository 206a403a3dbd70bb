import type { LogIndex } from "@quorate/core";
import type { RoomsWith } from "../base/rooms.ts";
import type { CoreOf } from "../api/core.ts";
import type { Entries } from "../base/resources.ts";
import { keptWithinMemory } from "../options/memory.ts";
import type { LogCompactor } from "./log-compactor.ts";
import { SnapshotReceiver } from "./receiver.ts";
import { SnapshotSender } from "./sender.ts";
import { Snapshotter } from "./snapshotter.ts";

type UsedRooms = RoomsWith<
  "network" | "state" | "snapshots" | "disk" | "members" | "witnesses",
  CoreOf<"snapshots">
>;

/** Takes, sends and receives snapshots, and compacts the log. */
export class SnapshotParts {
  readonly snapshotter: Snapshotter;
  readonly compactor: LogCompactor;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;

  constructor(rooms: UsedRooms, read: Entries) {
    this.snapshotter = new Snapshotter(keptWithinMemory(rooms.options), rooms, read);
    this.compactor = this.snapshotter.compactor;
    this.sender = new SnapshotSender(rooms);
    this.receiver = new SnapshotReceiver(rooms);
  }

  onApplied(index: LogIndex): void {
    this.receiver.onApplied(index);
    this.snapshotter.onApplied();
  }

  stop(): Promise<unknown> {
    return Promise.all([this.snapshotter.stop(), this.sender.stop(), this.receiver.stop()]);
  }
}
