import type { JobStatus, LeaseStatus, LockStatus, PresenceStatus } from "@quorate/coordinate";
import { useState } from "preact/hooks";
import { call, type CallError, isDenial } from "../calls/call.ts";
import type { Turns } from "../calls/pager.tsx";
import { keepTrying, pause } from "../calls/stream.ts";
import { login, token } from "../calls/token.ts";
import { useWhileVisible } from "../calls/visible.ts";
import { queryOf, utf8Of } from "../keys/bytes.ts";

interface Items {
  readonly jobs: JobStatus;
  readonly locks: LockStatus;
  readonly leaders: LockStatus;
  readonly presence: PresenceStatus;
  readonly leases: LeaseStatus;
}

/** A page of a list, as the node tells it. */
export interface ListPage<Item> {
  /** The node's time of day, which the viewer's clock may be far from. */
  readonly atMs: number;
  readonly items: readonly Item[];
  /** The path of the next page, if there is one. */
  readonly next?: string;
}

/** What the page knows of a list. */
export interface Followed<Item> extends Turns {
  /** Undefined before the first answer. */
  readonly page: ListPage<Item> | undefined;
  /** Why it is missing or old. */
  readonly error: CallError | undefined;
  /** Whether these are all items of the group. */
  readonly isWhole: boolean;
}

const pageLength = 50;
/** The least time between two reads of a list, in milliseconds. Slow answers lengthen it. */
const restMsMin = 1000;

/**
 * Reads a page of `list` again and again while the tab can be seen, and at once when `refreshCount` changes. Much of
 * it changes with time alone, which no watch would tell.
 */
export function useList<List extends keyof Items>(
  list: List,
  {
    name = "",
    prefix = "",
    refreshCount = 0,
  }: { name?: string; prefix?: string; refreshCount?: number },
): Followed<Items[List]> {
  const query = queryOf({ name: utf8Of(name), prefix: utf8Of(prefix), limit: pageLength });
  const first = `v1/coordination/${list}?${query}`;
  const [turned, setTurned] = useState<readonly string[]>([]);
  const paths = turned[0] === first ? turned : [first];
  const path = paths.at(-1) ?? first;
  const [seen, setSeen] = useState<{
    path?: string;
    page?: ListPage<Items[List]>;
    error?: CallError;
  }>({});
  useWhileVisible(
    (signal) =>
      keepTrying(
        async (onWorking) => {
          const beganMs = performance.now();
          setSeen({ path, page: await call<ListPage<Items[List]>>(path, signal) });
          onWorking();
          await pause(Math.max(restMsMin, 2 * (performance.now() - beganMs)), signal);
        },
        (error) =>
          setSeen((before) =>
            before.path === path && !isDenial(error) ? { ...before, error } : { error },
          ),
        signal,
      ),
    [path, refreshCount, token.value, login.value],
  );
  const { page, error } = seen;
  const next = page?.next?.slice(1);
  return {
    page,
    error,
    isWhole: seen.path === `v1/coordination/${list}?limit=${pageLength}` && next === undefined,
    back: paths.length > 1 ? () => setTurned(paths.slice(0, -1)) : undefined,
    forth: next === undefined ? undefined : () => seen.path === path && setTurned([...paths, next]),
  };
}
