import type { NodeStatus } from "@quorate/client";
import type { NodeId } from "@quorate/core";
import { version as ownVersion } from "@quorate/node";
import { storeFormat, type StoreStatus } from "@quorate/store";

type Said = Pick<NodeStatus, "id" | "appliedIndex" | "store" | "witnesses"> & {
  readonly version?: string;
};

/** The store according to the node that has applied most, and who keeps it from using a newer format. */
export function storeLines(statuses: readonly Said[]): string[] {
  const stores = statuses
    .toSorted((a, b) => b.appliedIndex - a.appliedIndex)
    .flatMap(({ store }) => store ?? []);
  const [store] = stores;
  if (store === undefined) return [];
  const { used } = store.format;
  const holders = new Map<NodeId, readonly [why: string, remedy: string]>();
  for (const { id, newest } of stores.flatMap(({ format }) =>
    format.used === used ? format.waitsFor : [],
  )) {
    holders.set(
      id,
      newest === 0 ? ["does not answer", `Start node ${id}, or remove it.`] : disagreeing(id),
    );
  }
  for (const id of statuses.flatMap(({ witnesses }) => witnesses ?? [])) {
    if (holders.has(id)) holders.set(id, ["is a witness", `Replace node ${id} by a server.`]);
  }
  // What a node says about itself is more exact. Only one of this version is known to have the newest format.
  for (const { id, version = ownVersion, store: own } of used < storeFormat ? statuses : []) {
    if (own === undefined || own.format.newest > used) continue;
    const restart = `Restart node ${id} without --format-max.`;
    holders.set(id, version === ownVersion ? ["is limited to it", restart] : disagreeing(id));
  }
  if (holders.size === 0) return [figuresOf(store)];
  const sorted = [...holders].toSorted(([a], [b]) => a - b);
  return [
    figuresOf(store),
    `  held at format ${used}: ${sorted.map(([id, [why]]) => `node ${id} ${why}`).join(", ")}`,
    `  to do: ${sorted.map(([, [, remedy]]) => remedy).join(" ")} After that, there is no way back.`,
  ];
}

function disagreeing(id: NodeId): readonly [why: string, remedy: string] {
  return [
    "does not agree to a newer one",
    `Upgrade node ${id}, or restart it without --format-max.`,
  ];
}

/** How many calls with a tolerance each node has answered at once, if it has had any. */
export function toleranceLines(statuses: readonly Said[]): string[] {
  return statuses.flatMap(({ id, store }) => {
    const { callCount = 0, atOnceCount = 0 } = store?.tolerance ?? {};
    if (callCount === 0) return [];
    const percent = Math.floor((100 * atOnceCount) / callCount);
    return (
      `rate limits: node ${id} answered ${percent}% of its calls with a tolerance ` +
      `at once (${atOnceCount} of ${callCount})`
    );
  });
}

/** The format of typed state, and who keeps the group from using a newer one. */
export function typedStateLines(statuses: readonly Pick<NodeStatus, "format">[]): string[] {
  const formats = statuses.flatMap(({ format }) => format ?? []);
  if (formats.length === 0) return [];
  const used = Math.max(...formats.map((format) => format.used));
  const holders = new Map(
    formats
      .flatMap((format) => (format.used === used ? format.waitsFor : []))
      .map(({ id, newest }) => [
        id,
        newest === 0 ? "does not answer" : "does not agree to a newer one",
      ]),
  );
  const line = `typed state: format ${used}`;
  if (holders.size === 0) return [line];
  const sorted = [...holders].toSorted(([a], [b]) => a - b);
  return [
    line,
    `  held at format ${used}: ${sorted.map(([id, why]) => `node ${id} ${why}`).join(", ")}`,
    "  to do: Start, upgrade or remove these, or lift their formatMax. After that, there is no way back.",
  ];
}

function figuresOf(store: StoreStatus): string {
  const { format, revision, compactedRevision, keyCount, leaseCount } = store;
  if (format.used === 1) return `store: format 1 (only put, get and delete), keys ${keyCount}`;
  const { restoredRevision: since } = store;
  const restored = since === undefined ? "" : `, restored at revision ${since}`;
  return (
    `store: format ${format.used}, revision ${revision}, history from ${Math.max(1, compactedRevision)}, ` +
    `keys ${keyCount}, leases ${leaseCount}${restored}`
  );
}
