import { openReplica } from "@quorate/runtime";
import { MemoryGroup, replicaOptionsOf } from "../../runtime/test/memory-group.ts";
import type { ExitStage } from "../src/front/platform.ts";
import { type LinkedStore, openLinked, platformOf } from "./linked-stores.ts";

/** Fixed members, each behind a link. */
export class Group extends MemoryGroup<LinkedStore> {
  constructor(voters: readonly number[]) {
    super(
      (process) =>
        openLinked(platformOf(process.clock, process.random), (program) =>
          openReplica({
            ...program,
            ...replicaOptionsOf(process),
            voters,
            segmentBytes: 16 * 1024,
            flightRecorderBytes: 65_536,
          }),
        ),
      { close: ({ store }) => store.close(), statusOf: ({ far }) => far.replica.status() },
    );
  }

  static async of(count: number): Promise<[Group, LinkedStore]> {
    const ids = Array.from({ length: count }, (_, at) => at + 1);
    const group = new Group(ids);
    for (const id of ids) await group.start(id);
    await group.untilLed();
    await group.done(group.leader.store.put("first", 1));
    return [group, group.leader];
  }

  /** Does what the `exit` event does. From then on, nothing reaches the application. */
  async exit({ pair, connection }: LinkedStore, stage: ExitStage): Promise<void> {
    pair.toApplication.stall();
    // Only a program that survives its exit event would see the next iteration of the event loop.
    connection.fail = () => {};
    connection.beginExit(stage);
    await this.until(() => connection.hasExited());
  }
}
