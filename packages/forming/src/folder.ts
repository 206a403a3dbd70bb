import { assert, hasCode, RaftError } from "@quorate/core";
import { type Disk, parseFileName, type ReadableDisk, SerialQueue, syncNames } from "@quorate/wal";
import type { StoredLease } from "./lease/member.ts";
import { type LogOwner, readLogOwner } from "./logs.ts";
import {
  decodeFolderState,
  encodeMessage,
  type FolderState,
  messageBytesMax,
  type NextGroup,
  type Surroundings,
} from "./messages.ts";
import { stateName } from "./state-name.ts";

type Reason = (FolderState & { readonly kind: "retiring" })["reason"];

const temporaryName = `${stateName}.tmp`;
/**
 * The suffixes for the files of a log that is set aside. The log of a removed member is deleted later,
 * since its group has all that was committed. An abandoned log may hold the only copy of some writes.
 */
const suffixes = { removed: ".removed", yielded: ".abandoned", continued: ".abandoned" } as const;

/**
 * The files of an instance: an ordinary log, and a state file that says whether the log is valid. The state
 * file announces each destructive change, so the next start can complete whatever a crash has interrupted.
 *
 * A log without a state file is a fixed member's, and a state file without a log is ignored.
 *
 * - **empty:** there is no valid log. Accepting a founding leads to *accepted*, and joining to *member*.
 * - **accepted:** the instance is bound to a founding. It becomes a *member* if that takes place, and
 *   *empty* if it withdraws.
 * - **member:** the log is valid. Giving it up leads to *retiring*, or to *empty* if it holds nothing.
 * - **retiring:** the files of the log are being renamed. Afterwards the folder is *continuing* if the
 *   group is to be continued from that log, and otherwise *empty*.
 * - **continuing:** a new log is being copied from the renamed one. Its completion leads to *member*.
 */
export class Folder {
  /** Whether the folder was found to be that of a member, without the member's log. */
  hasLostLog = false;
  /** Returns what is recorded with each new log. */
  readonly #surroundings: () => Surroundings;
  readonly #disk: Disk;
  /** The writes of the state file. A running member amends it beside the steps of its instance. */
  readonly #writes = new SerialQueue();
  #state: FolderState = { kind: "empty" };
  /** Whether a write has failed so late that the state file may differ from `#state`. */
  #mayDiffer = false;

  private constructor(disk: Disk, surroundings: () => Surroundings) {
    this.#surroundings = surroundings;
    this.#disk = disk;
  }

  /**
   * Opens the folder, and takes over the log of a fixed member if there is one. Rejects with `corrupt`, or
   * with an error of the disk.
   */
  static async open(disk: Disk, surroundings: () => Surroundings = () => ({})): Promise<Folder> {
    const folder = new Folder(disk, surroundings);
    await folder.reload();
    return folder;
  }

  /** Reads a folder that another process may be using, without changing it. Rejects as `open` does. */
  static async peek(disk: ReadableDisk): Promise<{ hasLog: boolean; accepted?: string }> {
    const names = await disk.list();
    const hasFiles = names.some(isOfLog);
    if (!names.includes(stateName)) return { hasLog: hasFiles };
    const state = await readState(disk).catch(async (error: unknown): Promise<FolderState> => {
      // The folder's process may have removed the file meanwhile, and may have created it again.
      if (hasCode(error, "corrupt")) throw error;
      return (await disk.list()).includes(stateName) ? readState(disk) : { kind: "empty" };
    });
    if (state.kind === "accepted") return { hasLog: false, accepted: state.founding.origin };
    if (state.kind === "retiring") return { hasLog: state.reason === "continued" };
    if (state.kind !== "member") return { hasLog: state.kind === "continuing" };
    return { hasLog: hasFiles || (await disk.list()).some(isOfLog) };
  }

  /** Reads the state from the disk, and completes any change that a crash has interrupted. */
  async reload(): Promise<void> {
    const disk = this.#disk;
    const names = await disk.list();
    const hasFiles = names.some(isOfLog);
    if (names.includes(stateName)) {
      const state = (this.#state = await readState(disk));
      // The process that wrote the state file may have crashed before it was durable.
      await syncNames(disk);
      if (state.kind === "retiring") await this.#setAside(state.reason, state);
      // A member that has lost its log has forgotten its votes, and must not use its id again.
      else if (state.kind === "empty" || (state.kind === "member" && !hasFiles)) {
        this.hasLostLog ||= state.kind === "member";
        await this.set({ kind: "empty" });
      }
    } else if (hasFiles) {
      await this.set({ kind: "member", ...(await readLogOwner(disk)), address: "" });
    } else this.#state = { kind: "empty" };
    assert(this.#state.kind !== "retiring", "a reload completes what a crash has interrupted");
  }

  get state(): FolderState {
    return this.#state;
  }

  /** Whether the instance is a member of some group. */
  get hasLog(): boolean {
    return this.#state.kind !== "empty" && this.#state.kind !== "accepted";
  }

  /** The log that was set aside in order to continue from it, under the original names of its files. */
  get abandoned(): ReadableDisk {
    const suffix = suffixes.continued;
    return {
      list: async () => {
        const names = (await this.#disk.list()).filter((name) => name.endsWith(suffix));
        return names.map((name) => name.slice(0, -suffix.length));
      },
      open: (name) => this.#disk.open(name + suffix),
    };
  }

  /** Changes the state durably. An empty folder keeps no state file, since a fixed member may use it next. */
  async set(state: FolderState): Promise<void> {
    await this.#writes.take(() => this.#write(state));
    if (state.kind !== "empty") return;
    assert(!this.hasLog, "I26: a log is deleted only once the state file has given it up");
    await this.#remove((name) => parseFileName(name) !== undefined);
    await this.#remove((name) => name === stateName);
  }

  /** Deletes any unused log, lets `write` create a new one, and records the member that `write` returns. */
  async becomeMember<Owner extends LogOwner & Pick<StoredLease, "standing">>(
    write: () => Promise<Owner>,
  ): Promise<Owner> {
    assert(
      this.#state.kind !== "member" && this.#state.kind !== "retiring",
      "I27: a new log never replaces a valid one",
    );
    // Without a state file, a half-written log would be mistaken for a fixed member's after a crash.
    if (this.#state.kind === "empty") await this.#write(this.#state);
    await this.#remove((name) => parseFileName(name) !== undefined);
    const owner = await write();
    const { id, origin, standing } = owner;
    await this.set({ kind: "member", id, origin, standing, ...this.#surroundings() });
    return owner;
  }

  /**
   * Stores `change` and the present surroundings for the member `owner`, if they are new. Resolves with
   * false if the folder is no longer that member's, or if the disk is full, with which a member goes on.
   */
  amend(owner: LogOwner, change: StoredLease = {}): Promise<boolean> {
    return this.#writes.take(async () => {
      const state = this.#state;
      if (state.kind !== "member" || state.id !== owner.id || state.origin !== owner.origin) {
        return false;
      }
      const next = { ...state, ...this.#surroundings(), ...change };
      try {
        const isNew = this.#mayDiffer || JSON.stringify(next) !== JSON.stringify(state);
        if (isNew) await this.#write(next);
        return true;
      } catch (error) {
        if (hasCode(error, "disk_full")) return false;
        throw error;
      }
    });
  }

  /** Resolves once the state file is no longer being written. */
  idle(): Promise<void> {
    return this.#writes.take(async () => {});
  }

  /**
   * Sets the log aside. It replaces any earlier log that was set aside with the same suffix. `next` is the
   * group that is to continue the log.
   */
  async retire(reason: Reason, next: NextGroup = {}): Promise<void> {
    assert(this.hasLog, "only a folder with a log sets one aside");
    await this.#remove((name) => name.endsWith(suffixes[reason]));
    await this.set({ kind: "retiring", reason, ...next });
    await this.#setAside(reason, next);
  }

  /** Deletes the log that the instance had before it was removed. */
  dropRemoved(): Promise<void> {
    return this.#remove((name) => name.endsWith(suffixes.removed));
  }

  async #setAside(reason: Reason, { origin, standing }: NextGroup): Promise<void> {
    assert(this.#state.kind === "retiring", "the state file announces that a log is set aside");
    const disk = this.#disk;
    for (const name of await disk.list()) {
      if (isOfLog(name)) await disk.rename(name, name + suffixes[reason]);
    }
    await syncNames(disk);
    await this.set(
      reason === "continued" ? { kind: "continuing", origin, standing } : { kind: "empty" },
    );
  }

  async #write(state: FolderState): Promise<void> {
    const disk = this.#disk;
    await this.#remove((name) => name === temporaryName);
    const file = await disk.create(temporaryName);
    try {
      await file.write(0, [encodeMessage(state)]);
      await file.sync();
    } finally {
      await file.close();
    }
    this.#mayDiffer = true;
    await disk.rename(temporaryName, stateName);
    await syncNames(disk);
    this.#mayDiffer = false;
    this.#state = state;
  }

  async #remove(isMeant: (name: string) => boolean): Promise<void> {
    const names = (await this.#disk.list()).filter(isMeant);
    for (const name of names) await this.#disk.remove(name);
    if (names.length > 0) await syncNames(this.#disk);
  }
}

function isOfLog(name: string): boolean {
  return parseFileName(name)?.isTemporary === false;
}

async function readState(disk: ReadableDisk): Promise<FolderState> {
  const file = await disk.open(stateName);
  try {
    return decodeFolderState(await file.read(0, messageBytesMax));
  } catch (cause) {
    if (!hasCode(cause, "malformed")) throw cause;
    const remedy =
      "start the instance with an empty data directory, so that it joins as a new member";
    throw new RaftError("corrupt", `${stateName} cannot be read: ${remedy}`, { cause });
  } finally {
    await file.close();
  }
}
