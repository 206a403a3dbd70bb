import type { NodeId } from "@quorate/core";
import { founderCountMax, type Origin, originIdBytes } from "@quorate/wire";
import type { GroupOrigin } from "../api/observations.ts";
import type { Random } from "../api/ports.ts";
import { randomBytes } from "../base/random.ts";

/**
 * Draws an origin for a group that begins with these voters. An *origin* is a random id, like etcd's cluster id,
 * which tells apart two groups of the same name that began separately. Their nodes refuse each other.
 */
export function newOrigin(random: Random, founders: readonly NodeId[]): Origin {
  const id = randomBytes(random, originIdBytes);
  const isNamed = founders.length <= founderCountMax;
  return { id, founders: isNamed ? founders.toSorted((a, b) => a - b) : [] };
}

/** Whether two groups are one. */
export function isSameOrigin(a: Origin, b: Origin): boolean {
  return a.id.every((byte, offset) => byte === b.id[offset]);
}

/** Converts an origin to the form that is shown to people and sent as JSON. */
export function readableOrigin({ id, founders }: Origin): GroupOrigin {
  return { id: id.toHex(), founders };
}

/**
 * Describes how two groups began, so that people can tell them apart. Each description, such as
 * `that node 1 began alone`, completes the phrase "a group …". An origin may be unknown.
 */
export function tellApart(
  a: GroupOrigin | undefined,
  b: GroupOrigin | undefined,
): readonly [string, string] {
  const [one, other] = [beginningOf(a), beginningOf(b)];
  if (one !== other || a === undefined || b === undefined) return [one, other];
  return [`${one} (${a.id.slice(0, 8)})`, `${other} (${b.id.slice(0, 8)})`];
}

function beginningOf(origin: GroupOrigin | undefined): string {
  if (origin === undefined) return "of its own";
  const { id, founders } = origin;
  if (founders.length === 0) return `with the origin ${id.slice(0, 8)}`;
  if (founders.length === 1) return `that node ${founders.join()} began alone`;
  return `that nodes ${founders.join(", ").replace(/, (\d+)$/, " and $1")} began`;
}
