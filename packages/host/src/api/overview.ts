// What metrics and the dashboard use of a host. None of it is published.
import type { NodeId } from "@quorate/core";
import type { Finding, Replica, Severity } from "@quorate/runtime";
import type { HostStatus } from "./status.ts";

/** An open copy. `set` is the name that the program gave: that of the group, or of all its shards. */
export interface InspectedCopy {
  readonly set: string;
  readonly replica: Pick<Replica<never, unknown>, "status" | "subscribe">;
}

/** The inside of a host, and the way to the insides of the others. */
export interface HostInspector {
  /** This host as a member of the catalog's group. */
  readonly catalog: InspectedCopy["replica"];
  /** The host of a copy. With this, the server need not load the code of hosts. */
  readonly hostOf: (copy: NodeId) => NodeId;
  /** Whether it is open and, unless `isLocal`, its copies have caught up after its start as far as they can. */
  isReady(isLocal: boolean): boolean;
  /** The findings of `Host.explain`, and what they say about each group, most serious first. */
  diagnose(): { readonly findings: readonly Finding[]; readonly troubles: readonly GroupTrouble[] };
  /** Calls `onOpen` for each copy that is open or opens later, and its result when that copy has closed. */
  followCopies(onOpen: (copy: InspectedCopy) => () => void): void;
  /** The copies of the group `name`, by their ids in it; undefined if there is no such group. */
  copiesOf(name: string): readonly { readonly id: NodeId; readonly host: NodeId }[] | undefined;
  /** Asks a host, possibly this one, for JSON: the report of one copy, or else a `HostReport`. */
  ask(to: NodeId, question: CopyQuestion | undefined, timeoutMs: number): Promise<Uint8Array>;
}

/** A warning or an error about one group. `set` is that of `InspectedCopy`. */
export interface GroupTrouble extends Pick<Finding, "code" | "severity"> {
  readonly name: string;
  readonly set: string;
  /** Whether this host should have a copy of the group, and has none open. */
  readonly lacksCopy: boolean;
}

/** Asks for what a member of the store would report, and says what the asker has from earlier reports. */
export interface CopyQuestion {
  readonly group: string;
  readonly run: string;
  readonly fromMs: number;
  readonly eventCount: number;
}

/** What a host tells of all its copies. */
export interface HostReport {
  /** By its monotonic clock. */
  readonly atMs: number;
  readonly findings: readonly Finding[];
  readonly memoryBytes: number;
  readonly logBytes: number;
  readonly copies: readonly CopyReport[];
}

/** What a host reports about one of its copies. */
export interface CopyReport {
  readonly name: string;
  readonly term: number;
  /** The host that leads, or `none`. */
  readonly leader: NodeId;
  readonly appliedIndex: number;
  /** The severity of the copy's most serious finding, if it has any. */
  readonly severity?: Severity | undefined;
}

/** What one host has gathered from all. A mounted dashboard streams these. */
export interface HostsUpdate {
  readonly clusterId: string;
  readonly reporter: NodeId;
  readonly atMs: number;
  readonly hosts: readonly HostUpdate[];
  readonly groups: readonly GroupSummary[];
  readonly findings: readonly Finding[];
}

/** One host in an update. Its figures are absent unless it answers. */
export type HostUpdate = HostStatus["hosts"][number] & {
  readonly figures?: Pick<HostReport, "memoryBytes" | "logBytes"> & { readonly rate: number };
};

/** One group in an update. */
export interface GroupSummary extends Pick<
  HostStatus["groups"][number],
  "name" | "hosts" | "leader" | "isMoving"
> {
  readonly tone: "good" | "warning" | "error";
  /** How many entries its leader applies in a second. */
  readonly rate: number;
}
