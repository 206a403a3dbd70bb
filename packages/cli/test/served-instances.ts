import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { assembleMember } from "@quorate/coordinate";
import { type DiscoverOptions, storePlatform } from "@quorate/node";
import { createHttpServer, type KvReplica } from "@quorate/server";
import { GroupOverview } from "@quorate/server/internal";
import { onTestFinished } from "vitest";
import { startJoined } from "../../node/test/joined.ts";

/** An instance in this process, which serves the page. */
export interface ServedInstance {
  readonly url: string;
  readonly replica: KvReplica;
  /** Leaves in order, and ends. */
  stop(): Promise<void>;
}

/** Returns the way to start instances of a new group, which end with the running test. */
export async function formingGroup(
  options: Partial<DiscoverOptions> = {},
): Promise<(zone: string, host: string) => Promise<ServedInstance>> {
  const dataDir = await mkdtemp(join(tmpdir(), "quorate-dashboard-"));
  const all: ServedInstance[] = [];
  onTestFinished(async () => {
    await Promise.all(all.map((each) => each.stop()));
    await rm(dataDir, { recursive: true });
  });
  return async (zone, host) => {
    const { member: store, program } = assembleMember({ platform: storePlatform({ warn() {} }) });
    const overview = new GroupOverview();
    const replica = await startJoined({
      ...{ discover: "local", dataDir, zone, host, leavesAtSignal: false, onError: () => {} },
      ...options,
      ...program,
      companion: overview.companion(program.companion),
      observer: overview.observer(),
    });
    const server = createHttpServer(replica, { store, overview });
    const url = `http://127.0.0.1:${await server.listen("127.0.0.1", 0)}/`;
    let stopping: Promise<void> | undefined;
    const stop = (): Promise<void> => (stopping ??= replica.close().then(() => server.close()));
    all.push({ url, replica, stop });
    return { url, replica, stop };
  };
}
