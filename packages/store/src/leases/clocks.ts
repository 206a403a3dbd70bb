import type { NodeId } from "@quorate/core";
import type { Answers, Group } from "../group/group.ts";
import { Hash } from "../state/hash.ts";
import type { Checkpoint } from "../state/view.ts";
import type { AppliedCheckpoint } from "./times.ts";

/** The uptime of a machine: a monotonic clock that keeps running while this process does not. */
export interface Uptime {
  /** A whole number that identifies this machine from its start until its shutdown. */
  readonly boot: number;
  /**
   * Returns the milliseconds since a fixed moment, which is the same for all processes with this
   * `boot`.
   */
  ms(): number;
}

/**
 * One reading of the voters' clocks. `at` is the time of the reading on this member's monotonic
 * clock, and the other times are stored as offsets from that clock.
 */
interface Reading {
  readonly at: number;
  /**
   * A majority of the voters has reached the time of day `earlyWallMs`, and a majority has not
   * passed `lateWallMs`.
   */
  readonly earlyWallMs: number;
  readonly lateWallMs: number;
  readonly ownWallMs: number;
  readonly uptimesMs: ReadonlyMap<number, number>;
}

/**
 * How long a reading may be used for new checkpoints, in milliseconds. A reading also becomes stale
 * if this member's time of day jumps by `jumpMs`.
 */
const freshMs = 10_000;
const jumpMs = 1000;

/**
 * Reads the clocks that outlast processes: the voters' times of day, and the uptimes of their
 * machines.
 */
export class Clocks {
  /** How many readings have found that this member's time of day had jumped since the last. @internal */
  jumpCount = 0;
  readonly #group: Group;
  readonly #uptime: Uptime | undefined;
  #reading: Reading | undefined;

  constructor(group: Group, uptime: Uptime | undefined) {
    this.#group = group;
    this.#uptime = uptime;
  }

  /** Whether the last reading is recent enough for `stamp`, so that no `read` is needed first. */
  get isFresh(): boolean {
    const at = this.#reading?.at ?? -Infinity;
    return this.#group.clock.now() - at <= freshMs && !this.hasJumped;
  }

  /** Whether this member's time of day has jumped since the last reading. */
  get hasJumped(): boolean {
    const { clock } = this.#group;
    const ownWallMs = this.#reading?.ownWallMs;
    return ownWallMs !== undefined && Math.abs(clock.wall() - clock.now() - ownWallMs) >= jumpMs;
  }

  /** Whether `stamp` may be called without waiting. The only voter reads its own clocks if it must. */
  isAtHand(): boolean {
    if (!this.isFresh && this.#group.isSoleVoter) void this.read();
    return this.isFresh;
  }

  /**
   * Returns this member's answer to the question `clocks`: its time of day, its boot id and its
   * uptime.
   */
  own(): number[] {
    return [whole(this.#group.clock.wall()), this.#boot(), whole(this.#uptime?.ms() ?? 0)];
  }

  /** Asks the voters for their clocks. Rejects with `unavailable` if no majority answers. */
  async read(): Promise<void> {
    const group = this.#group;
    const { clock, node } = group;
    const { voters, votersOutgoing } = node.confState;
    const ids = [...voters, ...votersOutgoing];
    const askedAt = clock.now();
    const ownWallMs = clock.wall() - askedAt;
    const answers: Answers = group.isSoleVoter
      ? new Map([[node.id, this.own()]])
      : await group.poll({ kind: "clocks", ids: [] }, (some) => ids.every((id) => some.has(id)));
    const at = clock.now();
    const wallOf = (id: NodeId): number | undefined => answers.get(id)?.[0];
    if (this.hasJumped) this.jumpCount += 1;
    this.#reading = {
      at,
      earlyWallMs: group.agreed((id) => wallOf(id) ?? 0) - at,
      lateWallMs: -group.agreed((id) => -(wallOf(id) ?? Number.MAX_SAFE_INTEGER)) - askedAt,
      ownWallMs,
      uptimesMs: new Map([...answers.values()].map(([, boot = 0, ms = 0]) => [boot, ms - at])),
    };
  }

  /** Returns the fields of a checkpoint that say when it was made, for the current moment. */
  stamp(): Omit<Checkpoint, "ageMs"> {
    const { clock } = this.#group;
    const { ownWallMs = 0, lateWallMs = Infinity } = this.#reading ?? {};
    // The monotonic clock stands still while the machine is suspended. A stamp that is too early
    // would shorten the lease, so the clock that has advanced more since the reading counts.
    const wallMs = Math.max(clock.now(), clock.wall() - ownWallMs) + lateWallMs;
    const uptimeMs = this.#uptime?.ms() ?? 0;
    // These times are rounded up, because the voters' answers are rounded down.
    return { wallMs: whole(wallMs + 1), boot: this.#boot(), uptimeMs: whole(Math.ceil(uptimeMs)) };
  }

  /**
   * Returns the latest time at which `checkpoint` can have been made, on this member's monotonic
   * clock, judging by the uptime of the machine that made it. Returns `Infinity` if that machine
   * has not answered, or has been rebooted.
   */
  byUptime({ boot, uptimeMs }: Checkpoint): number {
    const offsetMs = boot === 0 ? undefined : this.#reading?.uptimesMs.get(boot);
    if (this.#reading === undefined || offsetMs === undefined) return Infinity;
    // A checkpoint that is newer than the reading is dated now, because the other machine's clock
    // may have run slower than this member's since the reading.
    return uptimeMs - offsetMs > this.#reading.at ? this.#group.clock.now() : uptimeMs - offsetMs;
  }

  /**
   * Returns the latest time at which a checkpoint can have been made, on this member's monotonic
   * clock, judging by the time of day of a majority.
   */
  byWall({ wallMs }: Checkpoint): number {
    return wallMs - (this.#reading?.earlyWallMs ?? -Infinity);
  }

  /**
   * Returns the latest time at which a checkpoint can have been made, on this member's monotonic
   * clock, judging by all clocks. That includes the time of day, so no holder may rely on the result.
   */
  latestFor({ checkpoint, appliedAt, missedMsMax }: AppliedCheckpoint): number {
    const byWall = Math.max(this.byWall(checkpoint), appliedAt - missedMsMax);
    return Math.min(appliedAt, this.byUptime(checkpoint), byWall);
  }

  /**
   * The boot id that goes into checkpoints, or 0 without an uptime. It includes the node id,
   * because machines that were cloned from one running machine share their `boot`.
   */
  #boot(): number {
    if (this.#uptime === undefined) return 0;
    const hash = new Hash().number(this.#uptime.boot).number(this.#group.node.id);
    return 1 + (hash.firstHash >>> 12) * 2 ** 32 + (hash.secondHash >>> 0);
  }
}

/** Rounds `ms` down to a non-negative safe integer, which is all that the format can encode. */
function whole(ms: number): number {
  return Math.min(Math.max(0, Math.floor(ms)), Number.MAX_SAFE_INTEGER);
}
