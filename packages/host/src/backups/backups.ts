import { isSafe, type NodeId, RaftError, unreachable } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import type { HostBackups, RestoredName, SavedState } from "../api/backups.ts";
import { catchUp, findName, runCall } from "../catalog/call.ts";
import { isRetired } from "../catalog/retirement.ts";
import { groupIdsOf } from "../catalog/state.ts";
import { checkName, specOf } from "../catalog/specs.ts";
import type { BackupDeps } from "./deps.ts";
import { foundCopy } from "./found.ts";
import { type BackupRequest, decodeBackupRequest, encodeNumber } from "./messages.ts";
import { Restores } from "./restores.ts";
import { offerBackup, readBackup } from "./save.ts";
import { Streams } from "./streams.ts";

const noBytes = new Uint8Array(0);

/** Saves and restores groups for this host's program, and takes part when other hosts do. */
export class Backups implements HostBackups {
  readonly #deps: BackupDeps;
  readonly #streams: Streams;
  readonly #restores: Restores;

  constructor(deps: BackupDeps) {
    this.#deps = deps;
    this.#streams = new Streams(deps);
    this.#restores = new Restores(deps, this.#streams);
    deps.links.serve("backup", (from, request, timeoutMs) =>
      this.#answer(from, decodeBackupRequest(request), timeoutMs),
    );
  }

  names(options: CallOptions = {}): Promise<string[]> {
    return runCall(this.#deps, options, async (call) => {
      await catchUp(call, this.#deps);
      const { state } = this.#deps.catalog;
      return [...state.names.values()]
        .filter((named) => !isRetired(state, named) && !state.restores.has(named.first))
        .map(({ name }) => name);
    });
  }

  find(name: string, options: CallOptions = {}): ReturnType<HostBackups["find"]> {
    return runCall(this.#deps, options, async (call) => {
      checkName(name);
      const named = await findName(call, this.#deps, name);
      const backups = groupIdsOf(named).map((id, shard) => ({
        shard,
        file: (given: CallOptions = {}) => readBackup(id, given, this.#deps, this.#streams),
      }));
      return { count: named.count, backups };
    });
  }

  async restore(
    { name, count, copies, hosts = [] }: RestoredName,
    states: readonly SavedState[],
    options: CallOptions = {},
  ): Promise<NodeId[]> {
    const place = { copies, ...(count > 0 && { count }), ...(hosts.length > 0 && { hosts }) };
    const spec = specOf(name, place, count > 0);
    if (states.length !== Math.max(1, count)) {
      throw new RaftError("invalid_argument", "a restore needs one state for each of its groups");
    }
    // A log that began at index 0 would let a copy that joins start from an empty state.
    if (!states.every(({ index, term }) => [index, term].every((n) => isSafe(n) && n >= 1))) {
      throw new RaftError(
        "snapshot_failed",
        "a snapshot from before the first entry holds no state",
      );
    }
    return this.#restores.run(spec, states, options);
  }

  /** Ends the transfers from this host. */
  close(): void {
    this.#streams.close();
  }

  async #answer(from: NodeId, request: BackupRequest, timeoutMs: number): Promise<Uint8Array> {
    const { method } = request;
    if (this.#deps.signal.aborted) throw new RaftError("unavailable", "it is closing");
    switch (method) {
      case "check":
        return encodeNumber(Number(this.#deps.canRun(request.name, request.count > 0)));
      case "save":
        return encodeNumber(offerBackup(from, request.group, this.#deps, this.#streams));
      case "found":
        await foundCopy(from, request, timeoutMs, this.#deps, this.#streams);
        return noBytes;
      case "read":
        return this.#streams.read(request.stream);
      case "drop":
        this.#streams.drop(request.stream);
        return noBytes;
      default:
        return unreachable(method);
    }
  }
}
