import { MemoryTarget } from "./memory-target.ts";
import { type Process, replicaOf, World } from "./world.ts";

const backupIntervalMs = 1000;

/** A world, and the options with which its instances save to one target every second. */
export function backedUp() {
  const backupTarget = new MemoryTarget();
  return {
    world: new World(),
    target: backupTarget,
    options: { backupTarget, backupIntervalMs, onLoss: "auto", lossWaitMs: 9000 } as const,
  };
}

/** Waits until the newest backup has all that `process` has applied. */
export async function saved(
  world: World,
  target: MemoryTarget,
  process: Process | undefined,
): Promise<void> {
  const { appliedIndex, origin } = replicaOf(process).status();
  const isSaved = (): boolean => {
    const [newest] = target.backups;
    return newest !== undefined && newest.origin === origin?.id && newest.index >= appliedIndex;
  };
  await world.until(isSaved, 50);
}

/** The codes and reasons of its warnings. */
export function reasonsOf(process: Process | undefined): string[] {
  return process?.warnings.map(({ code, reason }) => `${code}: ${reason}`) ?? [];
}
