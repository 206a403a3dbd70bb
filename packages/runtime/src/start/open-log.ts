import { decodeConfChange, isDiskFull, type NodeId, RaftError } from "@quorate/core";
import {
  type Damage,
  type DamagedLog,
  findDamage,
  type OpenedWal,
  openWal,
  type WalOptions,
} from "@quorate/wal";
import { decodeMembers } from "@quorate/wire";
import type { Mended } from "../api/repair.ts";
import { checkWanted, listen } from "../options/abort-signal.ts";
import { EntryFetcher } from "./fetch-entries.ts";
import { EarlyNetwork } from "./early-network.ts";
import { emptyMemberTable, goneOf } from "../members/table.ts";
import type { Network } from "../api/ports.ts";
import type { CompleteReplicaOptions } from "../options/replica.ts";
import type { StartDisk } from "./disk.ts";
import { guarded } from "../time/guarded.ts";

/** A log that was opened, and the network to use from then on, which may already be open. */
export interface OpenedLog {
  readonly wal: OpenedWal;
  readonly network: Network;
}

/** How many damaged places of one log are repaired at most; a disk with more is not to be trusted. */
const repairCountMax = 64;

/**
 * Opens the log of a replica, on `disk`. If it is `corrupt`, the damage is repaired: from the log itself and
 * its snapshot or, failing that, from the logs of other members, if they can prove what was there. Until
 * then, the replica takes part in nothing: to the others, it appears to be down.
 *
 * Rejects as `openWal` does; with `corrupt` if nobody could help within `repairTimeoutMs`, or at once if the
 * group has no other member; and with `aborted` if the start was aborted, in which case each damaged place is
 * either untouched or fully repaired. The network is then closed, if it was opened.
 */
export async function openLog<Query, Answer>(
  options: CompleteReplicaOptions<Query, Answer>,
  walOptions: WalOptions,
  disk: StartDisk,
): Promise<OpenedLog> {
  const repair = new LogRepair(options, walOptions, disk);
  try {
    return await repair.open();
  } catch (error) {
    await repair.abandon();
    if (!isDiskFull(error)) throw error;
    const message =
      `the disk of node ${options.id} is too full to start on: free some space on it, or enlarge it ` +
      `(${error.reason})`;
    throw new RaftError("disk_full", message, { cause: error });
  } finally {
    repair.unlisten();
  }
}

/** What the only member of a group is told instead of `refusal`, whose remedy needs other members. */
function refusalOfOnlyMember(refusal: RaftError, id: NodeId): RaftError {
  const [damage = ""] = refusal.reason.split("; ");
  return new RaftError(
    "corrupt",
    `${damage}; node ${id} is the only member of its group, so nobody can supply what was there: restore ` +
      "this file exactly as it was last written, or restore a backup into an empty directory",
    { cause: refusal },
  );
}

class LogRepair<Query, Answer> {
  readonly #options: CompleteReplicaOptions<Query, Answer>;
  readonly #walOptions: WalOptions;
  readonly #disk: StartDisk;
  readonly #deadline: number;
  /**
   * The fetcher that asks the others, and the network that was opened for it; undefined while nobody is
   * asked.
   */
  #asking: { readonly fetcher: EntryFetcher; readonly network: EarlyNetwork } | undefined;
  /** Stops listening to the signal of whoever is starting the replica. */
  unlisten: () => void = () => {};

  constructor(
    options: CompleteReplicaOptions<Query, Answer>,
    walOptions: WalOptions,
    disk: StartDisk,
  ) {
    this.#options = options;
    this.#walOptions = walOptions;
    this.#disk = disk;
    this.#deadline = options.clock.now() + options.repairTimeoutMs;
  }

  async open(): Promise<OpenedLog> {
    const { clock, onFunctionError } = this.#options;
    const onMended = guarded(clock, this.#options.onMended, onFunctionError);
    for (let repairedCount = 0; ; repairedCount++) {
      try {
        const wal = await openWal(this.#disk, this.#walOptions);
        return { wal, network: this.#asking?.network ?? this.#options.network };
      } catch (error) {
        if (!(error instanceof RaftError) || error.code !== "corrupt") throw error;
        if (repairedCount >= repairCountMax) throw error;
        onMended(await this.#repair(error));
      }
    }
  }

  /** Closes the network, if it was opened. */
  async abandon(): Promise<void> {
    await this.#asking?.network.close();
  }

  /**
   * Repairs the first damage of a log that was refused with `refusal`; rejects with `refusal` if that is
   * impossible.
   */
  async #repair(refusal: RaftError): Promise<Mended> {
    const { signal, clock, onFunctionError } = this.#options;
    const onMissing = guarded(clock, this.#options.onMissing, onFunctionError);
    const found = await findDamage(this.#disk, this.#walOptions.identity);
    if (found === undefined) throw refusal;
    const ways = found.ways.map((way) => this.#unbroken(way));
    for (const { place, missing, mend } of ways) {
      if (missing === undefined && (await mend([]))) return { place, lent: undefined };
    }
    if (await this.#isAlone(found)) throw refusalOfOnlyMember(refusal, this.#options.id);
    const lost = ways.find(({ missing }) => missing !== undefined);
    if (lost?.missing !== undefined) onMissing({ ...lost.missing, place: lost.place });
    const { fetcher } = (this.#asking ??= await this.#ask(found));
    const repaired = await fetcher.repair(ways, this.#deadline);
    if (repaired !== undefined) return repaired;
    checkWanted(signal);
    const message = refusal.reason;
    throw new RaftError(
      "corrupt",
      `${message}; none of the other members could prove what was there (${fetcher.answers})`,
      { cause: refusal },
    );
  }

  /** Whether neither the options nor anything that can be read of the log name another member. */
  async #isAlone({ members, readChanges }: DamagedLog): Promise<boolean> {
    const { id, voters, addresses } = this.#options;
    const recorded = members.length === 0 ? [] : decodeMembers(members).members;
    // A node that has joined knows no members until it has taken a snapshot.
    if (recorded.length === 0) return false;
    const named = [...recorded.map((member) => member.id), ...voters, ...addresses.keys()];
    if (named.some((other) => other !== id)) return false;
    const changes = (await readChanges()).flatMap(
      ({ data }) => decodeConfChange(data).change.changes,
    );
    return changes.every((change) => change.id === id);
  }

  /**
   * Wraps a way of repairing the log, so that the repair always runs to its end once it has
   * started.
   */
  #unbroken(way: Damage): Damage {
    return { ...way, mend: (entries) => this.#disk.unbroken(() => way.mend(entries)) };
  }

  /** Opens the network. The members are those in the latest snapshot, as far as they are known. */
  async #ask({ incarnation, members }: DamagedLog): Promise<{
    readonly fetcher: EntryFetcher;
    readonly network: EarlyNetwork;
  }> {
    const { id, clock, random, network: below, signal } = this.#options;
    const send = (to: NodeId, chunks: readonly Uint8Array[]): boolean => below.send(to, chunks);
    const fetcher = new EntryFetcher({ clock, random, send });
    if (signal !== undefined) {
      const unlisten = listen(signal, () => fetcher.stop());
      if (unlisten instanceof RaftError) throw unlisten;
      this.unlisten = unlisten;
      checkWanted(signal);
    }
    const network = new EarlyNetwork(below, fetcher.receiver);
    const table = members.length === 0 ? emptyMemberTable : decodeMembers(members);
    const others = table.members.filter((member) => member.id !== id);
    if (others.length > 0) network.setPeers(others);
    network.setRemoved(goneOf(table));
    if (table.origin !== undefined) network.setOrigin(table.origin);
    try {
      await network.begin(incarnation);
    } catch (error) {
      await network.close();
      throw error;
    }
    return { fetcher, network };
  }
}
