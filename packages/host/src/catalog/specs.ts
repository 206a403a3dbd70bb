// Checks what a program asks of a host, which may come from JavaScript.
import { isSafe, type NodeId, RaftError, shown, shownForNumber } from "@quorate/core";
import { refuse } from "@quorate/runtime";
import { nameProblem } from "@quorate/wire";
import { hostIdMax } from "../api/ids.ts";
import { copyCountMax, type GroupSpec, nameBytesMax, shardCountMax } from "./state.ts";

/** How many copies a group has unless the program says otherwise, once there are that many hosts. */
export const copyCountDefault = 3;

/** What the options of a group, or of shards, say about its place. */
export interface PlaceOptions {
  readonly count?: number | undefined;
  readonly copies?: number | undefined;
  readonly hosts?: readonly NodeId[] | undefined;
}

/** What to create. Throws `invalid_argument` for the name, and `invalid_options`. */
export function specOf(name: string, options: PlaceOptions, isShards: boolean): GroupSpec {
  checkName(name);
  const { count, hosts = [] } = options;
  if (!isShards && count !== undefined) refuse("count is an option of shards, not of replica");
  if (options.hosts !== undefined) {
    if (isShards) refuse("hosts is an option of replica: shards are spread over all hosts");
    const isList = Array.isArray(options.hosts) && hosts.length > 0;
    if (!isList || new Set(hosts).size < hosts.length) {
      refuse(`hosts must be a list that names hosts once: got ${shown(hosts)}`);
    }
    for (const host of hosts) upTo(hostIdMax, "each of hosts", host);
  }
  const { copies = hosts.length > 0 ? hosts.length : copyCountDefault } = options;
  if (hosts.length > 0 && copies !== hosts.length) {
    refuse(`copies must be the number of hosts, or be left out: got ${shownForNumber(copies)}`);
  }
  return {
    name,
    count: isShards ? upTo(shardCountMax, "count", count) : 0,
    copies: upTo(copyCountMax, "copies", copies),
    hosts: [...hosts],
  };
}

/** Throws `invalid_argument` unless `name` can be that of a group. */
export function checkName(name: string): void {
  const problem = nameProblem(name, nameBytesMax);
  if (problem !== undefined) throw new RaftError("invalid_argument", `a name ${problem}`);
}

/** Throws `invalid_options` if `spec` asks for another number of shards than its name has. */
export function checkFits(spec: GroupSpec, existing: GroupSpec): void {
  if (spec.count === existing.count) return;
  const what = ({ count }: GroupSpec): string => (count === 0 ? "one group" : `${count} shards`);
  refuse(
    `${shown(spec.name)} exists as ${what(existing)}, and cannot become ${what(spec)}: ask for it as it ` +
      "is, or choose another name",
  );
}

/** Returns `value` if it is an integer from 1 to `most`, and throws `invalid_options` otherwise. */
export function upTo(most: number, name: string, value: unknown): number {
  if (isSafe(value) && value >= 1 && value <= most) return value;
  return refuse(`${name} must be an integer from 1 to ${most}: got ${shownForNumber(value)}`);
}

/** Throws `invalid_options` unless `options` are an object. */
export function checkObject(options: unknown): void {
  if (typeof options === "object" && options !== null) return;
  refuse(`options must be an object: got ${shown(options)}`);
}
