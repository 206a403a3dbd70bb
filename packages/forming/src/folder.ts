import { hasCode, RaftError } from "@quorate/core";
import { type Disk, parseFileName, type ReadableDisk } from "@quorate/wal";
import { type LogOwner, readLogOwner } from "./logs.ts";
import { decodeFolderState, encodeMessage, type FolderState, messageBytesMax } from "./messages.ts";

type Reason = (FolderState & { readonly kind: "retiring" })["reason"];

/**
 * The file that says what the log of an instance is worth. It is JSON under another name, since tools such as
 * nodemon restart a program whenever a file `*.json` changes below it.
 */
export const stateName = "instance.state";
const temporaryName = `${stateName}.tmp`;
/** What is added to the names of a log that is set aside. A removed member has nothing of its own in it. */
const suffixes = { removed: ".removed", yielded: ".abandoned", continued: ".abandoned" } as const;

/**
 * The files of an instance: its log, as any replica has it, and a file that says what the log is worth. That
 * file changes first, so a crash at any point leaves a state that the next start completes.
 *
 *     empty ◄──► accepted ──► member ──► retiring ──► empty
 *       └───────────────────► ▲  └─► empty   └──► continuing ──► member
 */
export class Folder {
  readonly #disk: Disk;
  #state: FolderState = { kind: "empty" };

  private constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** Takes over the log of a fixed member, if there is one. Rejects with `corrupt`, or as the disk does. */
  static async open(disk: Disk): Promise<Folder> {
    const folder = new Folder(disk);
    await folder.reload();
    return folder;
  }

  /** What a folder holds that another process may be using. Changes nothing. Rejects as `open` does. */
  static async peek(disk: ReadableDisk): Promise<{ hasLog: boolean; accepted?: string }> {
    const names = await disk.list();
    const hasFiles = names.some(isOfLog);
    if (!names.includes(stateName)) return { hasLog: hasFiles };
    const state = await readState(disk).catch(async (error: unknown): Promise<FolderState> => {
      // Its process may have removed the file meanwhile, and may have made it again.
      if (hasCode(error, "corrupt")) throw error;
      return (await disk.list()).includes(stateName) ? readState(disk) : { kind: "empty" };
    });
    if (state.kind === "accepted") return { hasLog: false, accepted: state.founding.origin };
    if (state.kind === "retiring") return { hasLog: state.reason === "continued" };
    if (state.kind !== "member") return { hasLog: state.kind === "continuing" };
    return { hasLog: hasFiles || (await disk.list()).some(isOfLog) };
  }

  /** Reads the disk, as `open` does. */
  async reload(): Promise<void> {
    const disk = this.#disk;
    const names = await disk.list();
    const hasFiles = names.some(isOfLog);
    if (names.includes(stateName)) {
      const state = (this.#state = await readState(disk));
      // The run that wrote it may not have lived to make it durable.
      await disk.syncDirectory();
      if (state.kind === "retiring") await this.#setAside(state.reason);
      // Without its log, a member has forgotten its promises.
      else if (state.kind === "empty" || (state.kind === "member" && !hasFiles)) {
        await this.set({ kind: "empty" });
      }
    } else if (hasFiles) await this.set({ kind: "member", ...(await readLogOwner(disk)) });
    else this.#state = { kind: "empty" };
  }

  get state(): FolderState {
    return this.#state;
  }

  /** Whether the instance is a member of some group. */
  get hasLog(): boolean {
    return this.#state.kind !== "empty" && this.#state.kind !== "accepted";
  }

  /** The log that was set aside in order to continue from it. */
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

  /** Durable when it resolves. An empty folder keeps no such file: a fixed member may use it next. */
  async set(state: FolderState): Promise<void> {
    await this.#write(state);
    if (state.kind !== "empty") return;
    await this.#remove((name) => parseFileName(name) !== undefined);
    await this.#remove((name) => name === stateName);
  }

  /** Lets `write` make a log in place of any that was never used, and becomes the member that it names. */
  async becomeMember<Owner extends LogOwner>(write: () => Promise<Owner>): Promise<Owner> {
    // Without the file, half a log would be taken for a fixed member's.
    if (this.#state.kind === "empty") await this.#write(this.#state);
    await this.#remove((name) => parseFileName(name) !== undefined);
    const owner = await write();
    await this.set({ kind: "member", id: owner.id, origin: owner.origin });
    return owner;
  }

  /** Sets the log aside, in place of any that was set aside for such a reason before. */
  async retire(reason: Reason): Promise<void> {
    await this.#remove((name) => name.endsWith(suffixes[reason]));
    await this.set({ kind: "retiring", reason });
    await this.#setAside(reason);
  }

  /** Deletes the log that the instance had before it was removed. */
  dropRemoved(): Promise<void> {
    return this.#remove((name) => name.endsWith(suffixes.removed));
  }

  async #setAside(reason: Reason): Promise<void> {
    const disk = this.#disk;
    for (const name of await disk.list()) {
      if (isOfLog(name)) await disk.rename(name, name + suffixes[reason]);
    }
    await disk.syncDirectory();
    await this.set({ kind: reason === "continued" ? "continuing" : "empty" });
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
    await disk.rename(temporaryName, stateName);
    await disk.syncDirectory();
    this.#state = state;
  }

  async #remove(isMeant: (name: string) => boolean): Promise<void> {
    const names = (await this.#disk.list()).filter(isMeant);
    for (const name of names) await this.#disk.remove(name);
    if (names.length > 0) await this.#disk.syncDirectory();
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
    const remedy = "start the instance with an empty data directory, and it joins anew";
    throw new RaftError("corrupt", `${stateName} cannot be read: ${remedy}`, { cause });
  } finally {
    await file.close();
  }
}
