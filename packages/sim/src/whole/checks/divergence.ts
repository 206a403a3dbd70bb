import { isMember, type NodeId } from "@quorate/core";
import { isQuorum } from "../checkers/group-shadow.ts";
import { type Microseconds, usPerMs } from "../ports/timeline.ts";
import { probeClient, probeNumberOf } from "../world/probe-call.ts";
import type { WholeWorld } from "../world/world.ts";

/** A replica with an altered state must have stopped after this many comparisons of digests. */
const agreedCountMax = 4;

/**
 * Writes to a healed group until digests have been compared a few times. Within `boundUs`, every running
 * member whose state differs from that of a majority must have stopped; otherwise the result describes which
 * have not.
 */
export async function uncaughtStray<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  healed: readonly NodeId[],
  boundUs: Microseconds,
): Promise<string | undefined> {
  const { timeline, callers, plan } = world;
  const number = probeNumberOf(world, true);
  const endAt = timeline.now + boundUs;
  let nextAt = timeline.now;
  let writeCount = 0;
  for (;;) {
    const strays = strayMembers(world);
    const [node, ...others] = healed.filter((id) => isSound(world, id));
    if (strays.length === 0 || node === undefined || number === undefined) return undefined;
    // Without a majority that agrees, nobody knows which state is right.
    if (!isQuorum(world.group.newest, new Set([node, ...others]))) return undefined;
    if (timeline.now > endAt) return `node ${strays.join(", ")} serves on with a state of its own`;
    if (writeCount < agreedCountMax * plan.digestEveryCount && timeline.now >= nextAt) {
      nextAt = timeline.now + plan.tickMs * usPerMs;
      writeCount += 1;
      callers.make({ client: probeClient, node, number, timeoutMs: 0, abortMs: 0 });
    }
    await world.advance();
  }
}

function isSound<Query, Answer>(world: WholeWorld<Query, Answer>, id: NodeId): boolean {
  return !world.log.strays.has(id) && world.host(id).replica !== undefined;
}

/** The running members whose states are altered. */
function strayMembers<Query, Answer>(world: WholeWorld<Query, Answer>): readonly NodeId[] {
  const { newest } = world.group;
  return world.hosts.flatMap(({ id, replica }) => {
    const runs = replica !== undefined && replica.status().state !== "failed";
    return runs && isMember(newest, id) && world.log.isStray(id) ? [id] : [];
  });
}
