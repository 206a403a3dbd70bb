import { isSafe, type LogIndex, type NodeId, RaftError } from "@quorate/core";
import type { CommandRegistry, CommandReport, CommandReports } from "@quorate/runtime";
import { itemsOf } from "../values/plain.ts";
import { decodeTypedCommand, encodeTypedCommand, type TypedCommand } from "./command.ts";

/**
 * Which commands the members have, and which the group has used. Quorate 0.2.0 skips this in entries and
 * leaves it out of its snapshots, so replicas may know more or less of it: it is no part of the digest, and
 * what is not understood is ignored.
 */
export class TypedRegistry implements CommandRegistry {
  readonly names: ReadonlySet<string>;
  reports: ReadonlyMap<NodeId, CommandReport> = new Map();
  readonly uses: Map<string, LogIndex> = new Map();
  warn: CommandRegistry["warn"];

  constructor(names: Iterable<string>) {
    this.names = new Set(names);
  }

  nameOf(bytes: Uint8Array): string | undefined {
    return decoded(bytes)?.name;
  }

  encodeCall(name: string): Uint8Array {
    return encodeTypedCommand({ name, args: [], fields: undefined });
  }

  encodeReports(reports: CommandReports): Uint8Array {
    return encodeTypedCommand({ name: undefined, args: [dataOf(reports)], fields: undefined });
  }

  isReports(bytes: Uint8Array): boolean {
    const command = decoded(bytes);
    return command?.name === undefined && command?.args[0] instanceof Map;
  }

  /** Takes the reports in `data`, the argument of an entry that runs no command. */
  add(data: unknown): void {
    const reports = new Map(this.reports);
    for (const [id, report] of entriesOf(data)) {
      if (!isCount(id)) continue;
      const [names, index] = itemsOf(report);
      if (report === undefined) reports.delete(id);
      else if (names instanceof Set && isCount(index)) {
        reports.set(id, { names: new Set([...names].filter(isName)), index });
      }
    }
    this.reports = reports;
  }

  /** All of it as it is now, as plain data. */
  save(): unknown {
    return [dataOf(this.reports), new Map(this.uses)];
  }

  /** Replaces all with what `save` gave, or with nothing if `data` is undefined. */
  restore(data: unknown): void {
    const [reports, uses] = itemsOf(data);
    this.reports = new Map();
    this.add(reports);
    this.uses.clear();
    for (const [name, index] of entriesOf(uses)) {
      if (isName(name) && isCount(index)) this.uses.set(name, index);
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

function decoded(bytes: Uint8Array): TypedCommand | undefined {
  try {
    return decodeTypedCommand(bytes);
  } catch (error) {
    if (error instanceof RaftError) return undefined;
    throw error;
  }
}
