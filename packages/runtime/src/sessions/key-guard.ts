import { type LogIndex, none, RaftError, type Term } from "@quorate/core";
import { noKeySpace } from "../api/peer-texts.ts";
import type { KeyTableStatus } from "../api/status.ts";
import { withSubcode } from "../api/subcode.ts";
import type { ComponentsWith } from "../base/components.ts";
import { decodeHeaded, mayAddSession } from "./command.ts";
import { resultBytesMax, sessionCountMax } from "./limits.ts";
import { nameOf, type SessionName, type SessionTable } from "./table.ts";
import { UseOrder } from "./use-order.ts";

/** For how long a key or a session is *recent* after its last use, in milliseconds. */
const recentMs = 60_000;

/** With this many recent keys and sessions, new keys are refused. The rest of the table is the *reserve*. */
export const recentCountMax = 61_440;

/** Retries and exits may take half of the reserve, so that keys always leave space for sessions. */
const keyCountMax = (recentCountMax + sessionCountMax) / 2;

/** How many keys may be unapplied while the table cannot be seen. They may take space of the reserve. */
const uncheckedCountMax = 256;

/** The keys with which a store gives up its leases and runs at an exit. Every release makes these. */
const exitKey = /^exit\/[\da-f]{16}(?:\/\d+)?$/;

/** What a leader keeps during one term. */
interface Lead {
  readonly term: Term;
  /** The entries up to here were appended without this object. Each of them may hold a new key. */
  readonly inheritedIndex: LogIndex;
  /** The keys and new sessions in the later entries that are not applied yet, with the last entry of each. */
  readonly pending: UseOrder<SessionName, { readonly name: SessionName; readonly index: LogIndex }>;
  /** The `restoreCount` of the table when it was dated by log time; undefined until then. */
  datedCount: number | undefined;
}

/**
 * Keeps a full session table from forgetting an idempotency key within a minute of its use. The table must
 * forget the same keys on every replica, and in every release, so it cannot refuse. The leader therefore
 * refuses a new key before it enters the log.
 *
 * The table forgets what was least recently used, so no recent key is forgotten while the recent keys and
 * sessions fit into it. Every replica notes by its own monotonic clock when it has applied their uses. That
 * is never before they were committed, so a new leader may overestimate what is recent, but misses nothing.
 */
export class KeyGuard {
  readonly #components: ComponentsWith<"sessions">;
  #lead: Lead | undefined;
  /** Refusals share an error until the next tick, since making one costs more than a small command. */
  #refusal: RaftError | undefined;

  constructor(components: ComponentsWith<"sessions">) {
    this.#components = components;
  }

  /** Undefined unless this replica leads, and its table has keys and is nearly full. */
  get status(): KeyTableStatus | undefined {
    const { node, clock, sessions } = this.#components;
    const { table } = sessions;
    if (node.role !== "leader" || table === undefined || table.keyCount === 0) return undefined;
    const { size: count, bytes, uses } = table;
    // Pending keys count towards the limit too, so refusals can begin a little below it.
    const share = Math.max(count / recentCountMax, bytes / resultBytesMax);
    if (share < 15 / 16 || uses.oldest === undefined) return undefined;
    // The monotonic age is too low after a restart, and that by the time of day if a clock was ahead.
    const ageMs = Math.max(0, clock.now() - uses.oldestAt, clock.wall() - uses.oldest.usedAt);
    return { count, bytes, oldestMs: Math.floor(ageMs) };
  }

  /** Why this leader must not append `command`, or that it is too early to say; undefined if it may. */
  check(bytes: Uint8Array): RaftError | "wait" | undefined {
    if (!mayAddSession(bytes)) return undefined;
    const command = decodeHeaded(bytes);
    if (command.kind !== "once" && command.kind !== "open") return undefined;
    const key = command.kind === "once" ? String(nameOf(command)) : undefined;
    const lead = this.#ensureLead();
    const { pending, inheritedIndex } = lead;
    const table = this.#update();
    if (
      key !== undefined &&
      (pending.get(key) !== undefined || table?.uses.isRecent(key) === true)
    ) {
      return undefined;
    }
    // The retry of an older key adds a recent one. If the reserve is used up, pending entries displace that
    // key first, and its retry would count as new.
    const usesReserve = key === undefined || exitKey.test(key) || table?.get(key) !== undefined;
    if (table === undefined) {
      return usesReserve || pending.size < uncheckedCountMax ? undefined : "wait";
    }
    const unknownCount = inheritedIndex - this.#components.node.appliedIndex;
    if (unknownCount > 0) {
      const fits = table.uses.recentCount + pending.size + unknownCount < recentCountMax;
      return usesReserve || fits ? undefined : "wait";
    }
    if (lead.datedCount !== table.restoreCount) this.#dateByLogTime(table);
    lead.datedCount = table.restoreCount;
    const count = table.uses.recentCount + pending.size;
    // A forgotten session applies nothing twice, so sessions are limited only where they would displace keys.
    const endForSessions = table.keyCount > 0 ? sessionCountMax : Infinity;
    const reserveEnd = key === undefined ? endForSessions : keyCountMax;
    if (count < (usesReserve ? reserveEnd : recentCountMax)) return undefined;
    return (this.#refusal ??= refusal());
  }

  /** This leader has appended a command that `check` let pass. */
  onAppended(bytes: Uint8Array, index: LogIndex): void {
    if (!mayAddSession(bytes)) return;
    const command = decodeHeaded(bytes);
    const name = command.kind === "once" ? nameOf(command) : index;
    this.#lead?.pending.use(name, { name, index });
  }

  onTicks(): void {
    this.#refusal = undefined;
    if (this.#components.node.role !== "leader") this.#lead = undefined;
    this.#update();
  }

  #ensureLead(): Lead {
    const { term, lastIndex } = this.#components.node;
    if (this.#lead?.term === term) return this.#lead;
    const pending: Lead["pending"] = new UseOrder();
    return (this.#lead = { term, inheritedIndex: lastIndex, pending, datedCount: undefined });
  }

  /** Takes account of the entries that were applied and of the time that has passed. Returns the table. */
  #update(): SessionTable | undefined {
    const { node, clock, sessions } = this.#components;
    const pending = this.#lead?.pending;
    while (pending !== undefined && (pending.oldest?.index ?? Infinity) <= node.appliedIndex) {
      pending.delete(pending.oldest?.name ?? none);
    }
    const { table } = sessions;
    if (table === undefined) return undefined;
    const now = clock.now();
    table.uses.date(now);
    table.uses.age(now - recentMs);
    return table;
  }

  /**
   * Corrects what a new leader overestimates. A replica that has replayed its log, caught up or restored a
   * snapshot has seen many keys being used at once, so it would refuse new ones for a minute even if they span a
   * day. A step of log time may be a pause or the jump of a clock, and so may the last step, to this replica's
   * time of day. So the two longest steps since a use do not count towards its age.
   */
  #dateByLogTime({ uses }: SessionTable): void {
    const { clock } = this.#components;
    const [now, wall] = [clock.now(), clock.wall()];
    let [later, longestMs, secondMs, sessionCount] = [wall, 0, 0, 0];
    uses.backdate(({ name, usedAt }) => {
      const stepMs = later - usedAt;
      secondMs = Math.max(secondMs, Math.min(longestMs, stepMs));
      longestMs = Math.max(longestMs, stepMs);
      later = usedAt;
      const ageMs = wall - usedAt - longestMs - secondMs;
      if (ageMs < recentMs && typeof name !== "string") sessionCount += 1;
      return now - ageMs;
    });
    // However many keys seem recent, earlier leaders have admitted no more than their limit.
    uses.age(now - recentMs, keyCountMax + sessionCount);
  }
}

function refusal(): RaftError {
  const reason =
    `${noKeySpace}: the group remembers each key for at least a minute, and so takes about 1,000 new ` +
    "keys and sessions a second. Try again in up to a minute, and give a key only to writes that you " +
    "may have to repeat yourself";
  return withSubcode("no_key_space", new RaftError("busy", reason));
}
