import { ignoreError, type NodeId, none, presented, quorum, RaftError } from "@quorate/core";
import { subcodeOf } from "@quorate/runtime";
import { type GroupId, hostOf } from "../api/ids.ts";
import type { Requests } from "../api/ports.ts";
import type { GroupRecord } from "../catalog/state.ts";
import { decodeReply, encodeRouted } from "../routing/codec.ts";
import { aboutCopy } from "../routing/errors.ts";
import { wayBack } from "./advice.ts";
import { groupsNamed } from "./words.ts";

/** A copy that has failed, and will fail again for as long as it has its directory. */
export interface Damage {
  /** That directory, from the data directory of the host. */
  readonly folder: string;
  /** Whether a majority of the group was last seen to run without the copy; undefined until that is known. */
  readonly isSpare: boolean | undefined;
}

/** Whether a copy that has failed with `error` cannot go on with what it has stored. */
export function isDamage(error: unknown): error is RaftError {
  if (!(error instanceof RaftError)) return false;
  return (
    ["corrupt", "log_lost", "diverged"].includes(error.code) || subcodeOf(error) === "state_lost"
  );
}

/** How many folders a remedy names. */
const folderCountMax = 10;

/** What to do about the copies in `folders` of `host`, which have failed with `code`, as whole sentences. */
export function remedyForDamage(
  host: NodeId,
  code: string,
  folders: readonly string[],
  isSpare: boolean | undefined,
): string {
  const restCount = folders.length - folderCountMax;
  const named =
    `${folders.length === 1 ? "folder" : "folders"} ${folders.slice(0, folderCountMax).join(", ")}` +
    (restCount > 0 ? ` (and ${restCount} more, which are named once these are dealt with)` : "");
  if (isSpare === true) {
    // What a diverged copy holds is evidence, and after a mix-up of disks it may be the right data.
    const steps =
      code === "diverged"
        ? `Stop host ${host}, move the ${named} out of its data directory, and start the host again: it then ` +
          "gets the data from the others. Keep those files until you know the cause."
        : `Host ${host} gets the data from them, and then deletes the ${named}. Check its disk.`;
    return `A majority of the group runs on other hosts. ${steps}`;
  }
  const keep = `Keep the ${named} in the data directory of host ${host}`;
  if (isSpare === undefined) return `${keep} until it is known whether the other copies run.`;
  return (
    `${keep}: no majority of the group is known to run on other hosts, so these files may alone have some ` +
    `writes. Start the other copies, and look at the findings again. If there are too few, ${wayBack}`
  );
}

/** The warning of a damaged copy of the group `name`. */
export function damageWarning(
  host: NodeId,
  name: string,
  failure: RaftError,
  { folder, isSpare }: Damage,
): RaftError {
  const message =
    `the copy of ${groupsNamed([name])} on host ${host} has stopped, and calls go to other copies: ` +
    `${aboutCopy(failure.reason)}. ${remedyForDamage(host, failure.code, [folder], isSpare)}`;
  const warning = new RaftError(failure.code, message, { cause: failure });
  return presented(warning, { section: "a-copy-on-a-host-is-damaged" });
}

/** After how many rounds of questions without a majority it is said that there is none. An election takes some. */
const vainRoundsMax = 5;

/** What the other hosts have answered about one group. */
interface Answers {
  isSpare: boolean | undefined;
  vainRounds: number;
  isAsking: boolean;
}

/**
 * Finds out whether groups can do without their damaged copies on this host. The catalog does not know which
 * copies have failed, and a host that is up may have a damaged copy too, so the other copies are asked.
 */
export class SpareCopies {
  readonly #id: NodeId;
  readonly #links: Requests;
  readonly #electionMs: number;
  #answers = new Map<GroupId, Answers>();

  constructor(deps: {
    readonly id: NodeId;
    readonly links: Requests;
    readonly electionMs: number;
  }) {
    this.#id = deps.id;
    this.#links = deps.links;
    this.#electionMs = deps.electionMs;
  }

  /** See `Damage.isSpare`. */
  isSpare(group: GroupId): boolean | undefined {
    return this.#answers.get(group)?.isSpare;
  }

  /** Asks again about `groups`, and forgets all others. */
  ask(groups: readonly GroupRecord[]): void {
    const before = this.#answers;
    this.#answers = new Map();
    for (const group of groups) {
      const answers = before.get(group.id) ?? {
        isSpare: undefined,
        vainRounds: 0,
        isAsking: false,
      };
      this.#answers.set(group.id, answers);
      if (!answers.isAsking) void this.#askAbout(group, answers);
    }
  }

  async #askAbout({ id, copies, move }: GroupRecord, answers: Answers): Promise<void> {
    answers.isAsking = true;
    const runs = await Promise.all(
      copies.map(async ({ node, state }) => state === "ready" && this.#runsOn(hostOf(node), id)),
    );
    answers.isAsking = false;
    const running = copies.filter((_, at) => runs[at]);
    // During a move, the group may be on either side of the change.
    const isSpare = [move?.from ?? none, move?.to ?? none].every((absent) => {
      const votes = ({ node }: { readonly node: NodeId }): boolean => node !== absent;
      return running.filter(votes).length >= quorum(copies.filter(votes).length);
    });
    answers.vainRounds = isSpare ? 0 : answers.vainRounds + 1;
    if (isSpare) answers.isSpare = true;
    else answers.isSpare = answers.vainRounds >= vainRoundsMax ? false : undefined;
  }

  /** Whether `host` is another one, and has a copy of `group` that votes and knows a leader. */
  async #runsOn(host: NodeId, group: GroupId): Promise<boolean> {
    if (host === this.#id) return false;
    try {
      const request = encodeRouted({ group, method: "probe" });
      const reply = await this.#links.ask(host, "route", request, this.#electionMs);
      return decodeReply(reply).error === undefined;
    } catch (error) {
      ignoreError(error);
      return false;
    }
  }
}
