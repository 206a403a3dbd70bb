import { type LogIndex, type NodeId, none, type RaftError } from "@quorate/core";
import type { DatabaseStatus } from "../api/status.ts";
import type { Abilities } from "./codec.ts";

/** The commands that a member had. */
export interface CommandReport {
  readonly names: ReadonlySet<string>;
  /** How far it had applied the log with them; `none` if another member reports for it. */
  readonly index: LogIndex;
}

/** New reports by member; undefined for one that has left the group. */
export type CommandReports = ReadonlyMap<NodeId, CommandReport | undefined>;

/** The first step of a database's schema that this version of the program has, and that the group has not run. */
export interface PendingStep {
  /** Its name in the log. */
  readonly name: string;
  /** Says which step it is, and why it has not run. */
  readonly text: string;
  readonly hasFailed: boolean;
  /** The refusal of `command`, if that was deployed with a step that has not run. */
  refusalOf(command: string): RaftError | undefined;
}

/**
 * What a state machine whose commands have names knows about them, and about their formats. It decides what
 * gets into the log, and never what an entry does. See docs/internals/membership.md.
 */
export interface CommandRegistry extends Abilities {
  /** The format that the group uses, according to what has been applied. */
  readonly format: number;
  /** The commands in use without which a version of the program would misread the state. */
  readonly migrations: ReadonlySet<string>;
  /** The latest report of each member in the log. Replaced whenever it changes, and by every restore. */
  readonly reports: ReadonlyMap<NodeId, CommandReport>;
  /** The last entry of each command that the group has used. */
  readonly uses: ReadonlyMap<string, LogIndex>;
  readonly pendingStep?: PendingStep | undefined;
  /** Describes the state, if that is a database. The state machine sets this function. */
  database?: (() => DatabaseStatus) | undefined;
  /** Tells the user what cannot be rolled back. Undefined in a simulation. */
  warn: ((warning: RaftError) => void) | undefined;
  /** The last entry that the group took over from another, if any. The replica sets this function. */
  restoredIndex?: (() => LogIndex | undefined) | undefined;
  /** The name of the command that `bytes` call, if any. Never throws. */
  nameOf(bytes: Uint8Array): string | undefined;
  /** A call of `name`, at which `commandFlaw` shows whether a machine has that command. */
  encodeCall(name: string): Uint8Array;
  /** The entry that adds `reports`. It changes neither the state nor the digest, in any version. */
  encodeReports(reports: CommandReports): Uint8Array;
  /** The entry that takes the group to `format`. A version without that format stops there. */
  encodeSwitch(format: number): Uint8Array;
  /** The format of a command outside any session, such as a switch; 0 for other bytes. */
  formatOf(bytes: Uint8Array): number;
  /** Whether `bytes` are reports or a switch. */
  isReports(bytes: Uint8Array): boolean;
}

/**
 * The property that holds a command registry. The symbol is registered, so all loaded instances of the library use
 * the same one.
 */
const key = Symbol.for("quorate.commandRegistry");

/** Gives `machine` a registry. A wrapper does not inherit it, since it may expect other bytes. */
export function withRegistry<Machine extends object>(
  machine: Machine,
  registry: CommandRegistry,
): Machine {
  return Object.defineProperty(machine, key, { value: registry });
}

/** What `withRegistry` has given to `machine`. */
export function registryOf(machine: object): CommandRegistry | undefined {
  const property: TypedPropertyDescriptor<CommandRegistry> | undefined =
    Object.getOwnPropertyDescriptor(machine, key);
  return property?.value;
}

/**
 * Whether the log says that the member `id` lacks the command `name`. A later use overrules a report: the
 * member has got the command since, or has stopped at that entry, and to refuse more would not help it.
 */
export function isReportedToLack(
  { reports, uses }: CommandRegistry,
  id: NodeId,
  name: string,
): boolean {
  const report = reports.get(id);
  if (report === undefined || report.names.has(name)) return false;
  return (uses.get(name) ?? none) <= report.index;
}
