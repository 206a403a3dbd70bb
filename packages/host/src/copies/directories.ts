import { type NodeId, RaftError } from "@quorate/core";
import type { Disk, MachineFolder } from "@quorate/runtime";
import { parseFileName } from "@quorate/wal";
import type { GroupId } from "../api/ids.ts";
import type { Disks } from "../api/ports.ts";
import { type CatalogState, isAhead } from "../catalog/state.ts";

/** The name of the directory of the catalog. */
export const catalogName = "catalog";

/** The directories of a host: that of the catalog, and one for each copy. Others are left alone. */
export class Directories {
  readonly #disks: Disks;
  readonly #copies = new Map<GroupId, readonly NodeId[]>();

  /** `names` are those that `disks` has. */
  constructor(disks: Disks, names: readonly string[]) {
    this.#disks = disks;
    for (const name of names) {
      const copy = copyInDirectory(name);
      if (copy !== undefined) this.#note(copy.group, copy.node);
    }
  }

  /** The groups that have a directory. */
  get groups(): GroupId[] {
    return [...this.#copies.keys()];
  }

  /** The copies of `group` that have one. */
  nodesOf(group: GroupId): readonly NodeId[] {
    return this.#copies.get(group) ?? [];
  }

  /**
   * Rejects with `log_lost` if copies have outlived it: a new catalog would give their ids to other groups.
   */
  async openCatalog(): Promise<Disk> {
    const disk = await this.#disks.open(catalogName);
    if (this.#copies.size === 0 || (await holdsLog(disk))) return disk;
    throw new RaftError(
      "log_lost",
      `this host has copies of ${this.#copies.size} groups, but its directory ${catalogName} was lost: ` +
        "remove the host from its cluster, and add one with another id and an empty data directory",
    );
  }

  /**
   * A `log_lost` if `state`, which has caught up with a majority, has never had one of the copies here. Then
   * it has gone back, and would give their ids to others.
   */
  contradictionOf(state: CatalogState): RaftError | undefined {
    const ahead = [...this.#copies].flatMap(([group, nodes]) =>
      nodes.filter((node) => isAhead(state, group, node)).map((node) => directoryOf(group, node)),
    );
    if (ahead.length === 0) return undefined;
    return new RaftError(
      "log_lost",
      `this host has stopped, since the catalog is older than ${ahead.length} of its directories, such as ` +
        `${ahead.slice(0, 3).join(", ")}: restore all directories of all hosts from the same backup`,
    );
  }

  /** Creates the directory if it is missing. */
  open(group: GroupId, node: NodeId): Promise<Disk> {
    this.#note(group, node);
    return this.#disks.open(directoryOf(group, node));
  }

  /** The folder for the state machine of a copy whose directory is open. It is emptied if `isNew`. */
  async openFolder(group: GroupId, node: NodeId, isNew: boolean): Promise<MachineFolder> {
    const path = directoryOf(group, node);
    return this.#disks.openFolder?.(path, isNew) ?? { path, isNew, isDeleted: async () => false };
  }

  /** The directory of a copy, unless that or its log is missing. */
  async find(group: GroupId, node: NodeId): Promise<Disk | undefined> {
    if (!this.nodesOf(group).includes(node)) return undefined;
    const disk = await this.open(group, node);
    return (await holdsLog(disk)) ? disk : undefined;
  }

  async remove(group: GroupId, node: NodeId): Promise<void> {
    await this.#disks.remove(directoryOf(group, node));
    const others = this.nodesOf(group).filter((other) => other !== node);
    if (others.length === 0) this.#copies.delete(group);
    else this.#copies.set(group, others);
  }

  #note(group: GroupId, node: NodeId): void {
    const nodes = this.nodesOf(group);
    if (!nodes.includes(node)) this.#copies.set(group, [...nodes, node]);
  }
}

/** The name of the directory of a copy. */
export function directoryOf(group: GroupId, node: NodeId): string {
  return `group-${group}-${node}`;
}

/** The copy whose directory is called `name`, if there can be one. */
export function copyInDirectory(name: string): { group: GroupId; node: NodeId } | undefined {
  const [, group, node] = /^group-([1-9]\d{0,14})-([1-9]\d{0,14})$/.exec(name) ?? [];
  return group === undefined ? undefined : { group: Number(group), node: Number(node) };
}

/** If only a part of it is left, opening it says so. */
async function holdsLog(disk: Disk): Promise<boolean> {
  return (await disk.list()).some((name) => parseFileName(name)?.isTemporary === false);
}
