import { setTimeout as delay } from "node:timers/promises";
import { assert, at } from "@quorate/core";
import type { Figure, Target } from "../figure.ts";
import { Fleet, type StoreProcess } from "../forming/fleet.ts";
import { figureBeside } from "../peers/peer-figures.ts";

/** Where the members of a group run: on their own threads, or on those of their callers. */
export type Side = "own" | "caller";

/** The sides in the order of `round`. It changes every time, so that neither always follows the other. */
export function sidesIn(round: number): readonly Side[] {
  return round % 2 === 0 ? ["own", "caller"] : ["caller", "own"];
}

/** Calls `work` with a fleet that has no instances yet. */
export function withFleet<T>(
  dir: string,
  side: Side,
  work: (fleet: Fleet) => Promise<T>,
): Promise<T> {
  return Fleet.with(dir, work, side === "own");
}

/** Calls `work` with a group of three on each side. The one that waits for its turn only sends heartbeats. */
export function withGroups<T>(
  dir: string,
  work: (fleets: Readonly<Record<Side, Fleet>>) => Promise<T>,
): Promise<T> {
  return withFleet(dir, "own", (own) =>
    withFleet(dir, "caller", async (caller) => {
      await own.start(3);
      await caller.start(3);
      return work({ own, caller });
    }),
  );
}

/** The roles that figures distinguish. */
export const roles = ["the leader", "a follower"] as const;

/** An instance in each role. */
export type Roles = Readonly<Record<(typeof roles)[number], StoreProcess>>;

/** Finds out who has which role now. Waits until all instances vote, and one of them leads. */
export async function rolesIn({ running }: Fleet): Promise<Roles> {
  for (const endMs = performance.now() + 60_000; ; await delay(50)) {
    const answers = await Promise.all(running.map((instance) => instance.ask("role")));
    const place = answers.findIndex(([leads]) => leads === 1);
    if (place >= 0 && answers.every(([, , voterCount]) => voterCount === running.length)) {
      const next = (place + 1) % running.length;
      return { "the leader": at(running, place), "a follower": at(running, next) };
    }
    assert(performance.now() < endMs, "the group settles within a minute");
  }
}

/** What a figure is about. */
export interface Subject {
  readonly name: string;
  readonly unit: string;
  readonly target?: Target | undefined;
}

/** Collects the values of both sides, and makes a figure of each subject. */
export class Comparison {
  readonly #rows = new Map<string, Record<Side, number[]> & { readonly subject: Subject }>();

  add(subject: Subject, side: Side, value: number): void {
    const row = this.#rows.get(subject.name) ?? { subject, own: [], caller: [] };
    this.#rows.set(subject.name, row);
    row[side].push(value);
  }

  /** In the order of their first values. Each has the caller's thread as its only peer. */
  get figures(): Figure[] {
    return [...this.#rows.values()].map(({ subject: { name, unit, target }, own, caller }) => ({
      ...figureBeside(
        { group: "thread", name, unit, better: unit === "/s" ? "more" : "less" },
        (value: number) => value,
        { name, samples: own },
        [{ name: "the caller's thread", samples: caller }],
      ),
      ...(target && { target }),
    }));
  }
}
