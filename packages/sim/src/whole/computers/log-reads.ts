import { RaftError, type Status } from "@quorate/core";
import { electionMsOf } from "../plan/plan.ts";
import { scatter } from "../ports/scatter.ts";
import { usPerMs } from "../ports/timeline.ts";
import type { Process } from "./process.ts";
import type { HostWorld } from "./world.ts";

type World = Pick<HostWorld<never, unknown>, "plan" | "isHealed" | "timeline" | "coverage" | "log">;

/**
 * What becomes of the reads with which a running replica gets evicted entries from its log. Until the world
 * is healed, the plan makes some of them slow, so that much can happen meanwhile, and lets others fail or
 * return a flipped bit. The disk itself stays intact.
 */
export class LogReads {
  readonly #world: World;
  #count = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** Makes `read`, of the file `name`, for `process`. */
  read<Query, Answer>(
    process: Process<Query, Answer>,
    name: string,
    read: () => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const { replica } = process;
    if (replica === undefined || !name.endsWith(".wal")) return read();
    return this.#troubled(process, () => replica.status(), read);
  }

  async #troubled<Query, Answer>(
    process: Process<Query, Answer>,
    status: () => Status,
    read: () => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const { plan, timeline, coverage } = this.#world;
    const { life } = process;
    const number = ++this.#count;
    const draw = (what: number, below: number): number =>
      scatter(below, plan.seed, 84, life.node, number, what);
    const happens = (what: number, perMille: number): boolean =>
      !this.#world.isHealed && draw(what, 1000) < perMille;
    const before = status();
    if (happens(0, plan.slowReadPerMille)) {
      const delay = draw(1, 3 * electionMsOf(plan) * usPerMs);
      await new Promise<void>((resolve) => timeline.add(delay, "disk", resolve, life));
    }
    const bytes = await read();
    countChanges(this.#world, before, status());
    if (!happens(2, plan.badReadPerMille)) return bytes;
    process.diskFailed = true;
    if (draw(3, 2) === 0) {
      coverage.count("log-read-failed");
      throw new RaftError("storage_failed", "read: input/output error");
    }
    process.isLogInDoubt = true;
    coverage.count("log-read-damaged");
    const place = draw(4, bytes.length);
    bytes[place] = (bytes[place] ?? 0) ^ (1 << draw(5, 8));
    return bytes;
  }
}

/** Counts a read, and what has happened to its node between its start and its end. */
function countChanges({ coverage, log }: World, before: Status, after: Status): void {
  coverage.count(before.role === "leader" ? "log-read-at-leader" : "log-read-at-follower");
  if (after.term !== before.term) coverage.count("log-read-across-terms");
  if (after.firstIndex !== before.firstIndex) coverage.count("log-read-across-compaction");
  const { last } = before;
  if (after.last.term <= last.term) return;
  const isReplaced = log.commands.some(
    ({ index, term }) => index <= last.index && term > last.term,
  );
  if (isReplaced) coverage.count("log-read-across-truncation");
}
