import { isSafe, type LogIndex, type NodeId, none, RaftError } from "@quorate/core";
import type { CommandRegistry, CommandReport, CommandReports, PendingStep } from "@quorate/runtime";
import { itemsOf } from "../values/plain.ts";
import { encodeTypedCommand, type TypedCommand } from "./command.ts";
import { type Formats, ownFormats } from "./format.ts";
import { formatOf } from "./head.ts";
import { StepRecords } from "./step-records.ts";

/** What a registry knows about formats. */
export interface RegistryFormats {
  readonly known: Formats;
  readonly formatMax: number;
  /** The number of the one that the group uses. */
  used(): number;
}

/**
 * Which commands the members have, and which the group has used. Quorate 0.2.0 skips this in entries and
 * leaves it out of its snapshots, so replicas may know more or less of it: it is no part of the digest, and
 * what is not understood is ignored. Its own entries have format 1, which all versions read.
 */
export class TypedRegistry implements CommandRegistry {
  readonly names: ReadonlySet<string>;
  reports: ReadonlyMap<NodeId, CommandReport> = new Map();
  readonly uses: Map<string, LogIndex> = new Map();
  readonly migrations: Set<string> = new Set();
  readonly steps: StepRecords;
  restoredIndex: CommandRegistry["restoredIndex"];
  readonly formatNewest: number;
  readonly formatMax: number;
  database: CommandRegistry["database"];
  warn: CommandRegistry["warn"];
  readonly #formats: RegistryFormats;
  /** The latest secret in the log, and the index of its entry. */
  #secret: readonly [Uint8Array, LogIndex] | undefined;

  constructor(
    names: Iterable<string>,
    formats: RegistryFormats = { known: ownFormats, formatMax: 1, used: () => 1 },
    steps: readonly string[] = [],
  ) {
    this.names = new Set([...names, ...steps]);
    this.steps = new StepRecords(steps, this.migrations, this.uses);
    this.formatNewest = formats.known.newest;
    this.formatMax = Math.min(formats.formatMax, this.formatNewest);
    this.#formats = formats;
  }

  get format(): number {
    return this.#formats.used();
  }

  get pendingStep(): PendingStep | undefined {
    return this.steps.pending;
  }

  /**
   * What the seals of remote clients' sessions are made with; undefined until a handler has drawn one. A restored
   * group uses the numbers of sessions again, so it needs a new one.
   */
  get secret(): Uint8Array | undefined {
    const [secret, index = 0] = this.#secret ?? [];
    return index > (this.restoredIndex?.() ?? 0) ? secret : undefined;
  }

  formatOf(bytes: Uint8Array): number {
    return formatOf(bytes);
  }

  nameOf(bytes: Uint8Array): string | undefined {
    return this.#decoded(bytes)?.name;
  }

  encodeCall(name: string): Uint8Array {
    return encodeTypedCommand({ name, args: [], fields: undefined });
  }

  encodeReports(reports: CommandReports): Uint8Array {
    return encodeTypedCommand({ name: undefined, args: [dataOf(reports)], fields: undefined });
  }

  encodeSwitch(format: number): Uint8Array {
    const noReports = { name: undefined, args: [new Map()], fields: undefined };
    return this.#formats.known.at(format).encodeCommand(noReports);
  }

  isReports(bytes: Uint8Array): boolean {
    const command = this.#decoded(bytes);
    return command?.name === undefined && command?.args[0] instanceof Map;
  }

  /** Takes the arguments of the entry at `index`, which runs no command: reports in `data`, or a new `secret`. */
  add(data: unknown, secret?: unknown, index?: unknown): void {
    if (secret instanceof Uint8Array && isCount(index)) this.#secret = [secret, index];
    const reports = new Map(this.reports);
    for (const [id, report] of entriesOf(data)) {
      if (!isCount(id)) continue;
      const [names, reportIndex] = itemsOf(report);
      if (report === undefined) reports.delete(id);
      else if (names instanceof Set && isCount(reportIndex)) {
        const reported = new Set([...names].filter(isName));
        // When another member corrects a report, it lists only what the old and the new version have in common.
        if (reportIndex !== none || !reports.has(id)) this.steps.noteVersion(reported);
        reports.set(id, { names: reported, index: reportIndex });
      }
    }
    this.reports = reports;
  }

  /** The step `name` has run at `index`. */
  onStepDone(name: string, index: LogIndex): void {
    this.uses.set(name, index);
    this.migrations.add(name);
    this.steps.failure = undefined;
    for (const { names } of this.reports.values()) this.steps.noteVersion(names);
  }

  /** All of it as it is now, as plain data. */
  save(): unknown {
    const saved = [dataOf(this.reports), new Map(this.uses), new Set(this.migrations)];
    const steps = this.steps.save();
    if (steps === undefined) return [...saved, ...(this.#secret ?? [])];
    return [...saved, this.#secret?.[0], this.#secret?.[1], steps];
  }

  /** What `save` gives, without all that belongs to one log. */
  saveMigrations(): unknown {
    return [new Map(), new Map(), new Set(this.migrations)];
  }

  /** Replaces all with what `save` gave, or with nothing if `data` is undefined. */
  restore(data: unknown): void {
    const [reports, uses, migrations, secret, secretIndex, steps] = itemsOf(data);
    this.reports = new Map();
    this.#secret = undefined;
    this.add(reports, secret, secretIndex);
    this.uses.clear();
    for (const [name, index] of entriesOf(uses)) {
      if (isName(name) && isCount(index)) this.uses.set(name, index);
    }
    this.migrations.clear();
    for (const name of migrations instanceof Set ? migrations : []) {
      if (isName(name)) this.migrations.add(name);
    }
    this.steps.restore(
      steps,
      Array.from(this.reports.values(), ({ names }) => names),
    );
  }

  #decoded(bytes: Uint8Array): TypedCommand | undefined {
    try {
      return this.#formats.known.decodeCommand(bytes);
    } catch (error) {
      if (error instanceof RaftError) return undefined;
      throw error;
    }
  }
}

function dataOf(reports: CommandReports): unknown {
  return new Map(
    Array.from(reports, ([id, report]) => [id, report && [new Set(report.names), report.index]]),
  );
}

function entriesOf(data: unknown): ReadonlyMap<unknown, unknown> {
  return data instanceof Map ? data : new Map();
}

function isName(value: unknown): value is string {
  return typeof value === "string";
}

function isCount(value: unknown): value is number {
  return typeof value === "number" && isSafe(value);
}
