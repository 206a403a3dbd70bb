import type { NodeId } from "@quorate/core";
import type { Finding } from "@quorate/runtime";
import { Draw } from "../../../sim/src/engine/draw.ts";
import { type Call, makeCalls, probe, type Stage } from "./callers.ts";
import { type Day, graceMsOf, idleWriteMsOf, type Phase } from "./day.ts";
import { inflict, type Ordeal } from "./faults.ts";
import { type Election, Group, type Stop } from "./group.ts";
import type { Build } from "./releases.ts";
import { randomGapMs, VirtualTime } from "./time.ts";

/** A stretch of a day. */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A stretch in which leadership may move: from the start, an incident or a fault, until it has come to rest. */
export interface Unrest extends Span {
  readonly end: "rested" | "not-placed" | "restless";
  readonly hasFault: boolean;
  /** How many groups each member led at its end. */
  readonly shares: readonly number[];
}

/** A finding that a member has had for a number of seconds in a row. */
export interface Sighting extends Pick<Finding, "code" | "message" | "peers"> {
  readonly atMs: number;
  readonly member: NodeId;
  readonly seconds: number;
}

/** What has happened on a day. */
export interface Course {
  /** The phases, each with the calls of each of its loads. */
  readonly phases: readonly (Span & { readonly loads: readonly (readonly Call[])[] })[];
  readonly calls: readonly Call[];
  /** Each incident, and the start and the end of a fault, with the time that the group may take to get over it. */
  readonly incidents: readonly Span[];
  /** Each stall of a disk, with the time that the group may take to work off what has waited. */
  readonly stalls: readonly Span[];
  /** What became of the fault of a bad day. */
  readonly ordeal?: Ordeal | undefined;
  readonly stops: readonly Stop[];
  readonly unrests: readonly Unrest[];
  readonly elections: readonly Election[];
  readonly sightings: readonly Sighting[];
  /** What the members did not serve after the day, in words. */
  readonly unserved: readonly string[];
  /** The writes of the day that have succeeded, and that some member had not applied when it served the probe. */
  readonly unapplied: readonly Call[];
}

/** How long leadership may take to return to a preferred member, or to be spread over hosts. */
export const placedWithinMs = 60_000;

/** Leadership has come to rest once it has stayed where it belongs for this long. */
const restMs = 10_000;

/** Plays `day` on `build`. The same day and build always give the same course. */
export function play(build: Build, day: Day): Promise<Course> {
  const time = new VirtualTime();
  const stage = { day, time, group: new Group(build, day, time), calls: [] };
  return time.run(new Player(stage).play());
}

class Player {
  readonly #stage: Stage;
  readonly #incidents: Span[] = [];
  readonly #unrests: Unrest[] = [];
  readonly #sightings: Sighting[] = [];
  readonly #stalls: Span[] = [];
  #ordeal: Ordeal | undefined;
  #loadCount = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  async play(): Promise<Course> {
    const { day, time, group, calls } = this.#stage;
    await group.start();
    this.#watch(new Map());
    await this.#untilRest(0);
    for (const id of group.running.keys()) void this.#keepStalling(id);
    const phases = [];
    for (const phase of day.phases) phases.push(await this.#playPhase(phase));
    // A finding or a handover can follow the load that has caused it.
    await time.sleep(3000);
    const writes = calls.filter(({ isRead, position }) => !isRead && position !== undefined);
    return {
      phases,
      calls,
      incidents: this.#incidents,
      stalls: this.#stalls,
      ordeal: this.#ordeal,
      unrests: this.#unrests,
      // These lists go on growing during the probe, which is no part of the day.
      stops: [...group.stops],
      elections: [...group.elections],
      sightings: [...this.#sightings],
      unserved: await probe(this.#stage),
      unapplied: writes.filter((write) => !this.#isApplied(write)),
    };
  }

  /** The position of a store's write is a revision, which a later write would get again if this one were lost. */
  #isApplied({ position = 0 }: Call): boolean {
    const { day, group } = this.#stage;
    const members = [...group.running.values()].filter(({ id }) => id <= group.callableCount);
    return (
      day.service === "store" ||
      members.every(
        ({ applied }) => position <= applied.skippedIndex || applied.indexes.has(position),
      )
    );
  }

  async #playPhase({ idleMs, loads, incident, fault }: Phase): Promise<Course["phases"][number]> {
    const { day, time, group } = this.#stage;
    await time.sleep(idleMs);
    const fromMs = time.now();
    const calls = Promise.all(
      loads.map((load) => makeCalls(this.#stage, load, new Draw(day.seed, ++this.#loadCount))),
    );
    if (incident !== undefined) {
      await time.sleep(incident.afterMs);
      await group.suffer(incident);
      await time.sleep(graceMsOf(day));
      this.#incidents.push({ fromMs: fromMs + incident.afterMs, toMs: time.now() });
      await this.#untilRest(fromMs + incident.afterMs);
    }
    if (fault !== undefined) {
      this.#ordeal = await inflict(this.#stage, fault);
      const { sinceMs, fromMs: beganMs, toMs: endedMs } = this.#ordeal;
      this.#incidents.push(
        { fromMs: sinceMs, toMs: beganMs + graceMsOf(day) },
        { fromMs: endedMs, toMs: endedMs + graceMsOf(day) },
      );
      // What the fault has set in motion can move leadership for as long as its loads last.
      await calls;
      await this.#untilRest(fromMs + fault.afterMs, true);
    }
    return { fromMs, loads: await calls, toMs: time.now() };
  }

  async #keepStalling(id: NodeId): Promise<void> {
    const { day, time, group } = this.#stage;
    if (day.stalls === undefined) return;
    const { everyMs, forMs } = day.stalls;
    const draw = new Draw(day.seed, 2000 + id);
    for (;;) {
      await time.sleep(forMs + randomGapMs(everyMs - forMs, draw));
      const fromMs = time.now();
      group.mediumOf(id).stalledUntilMs = fromMs + forMs;
      this.#stalls.push({ fromMs, toMs: fromMs + 2 * forMs + 4 * idleWriteMsOf(day) });
    }
  }

  async #untilRest(fromMs: number, hasFault = false): Promise<void> {
    const { day, time, group } = this.#stage;
    const deadlineMs = time.now() + placedWithinMs + restMs;
    const hasPlace = day.priorities !== undefined || day.service === "hosts";
    const isQuiet = (): boolean =>
      !hasPlace || time.now() - (group.elections.at(-1)?.atMs ?? 0) >= restMs;
    const hasRested = (): boolean => isQuiet() && group.isPlaced();
    while (!hasRested() && time.now() < deadlineMs) await time.sleep(1000);
    const failure = isQuiet() ? "not-placed" : "restless";
    const end = hasRested() ? "rested" : failure;
    this.#unrests.push({ fromMs, toMs: time.now(), end, hasFault, shares: group.shares() });
  }

  /** Looks at the findings once a second, as the warnings of a real process do. */
  #watch(before: ReadonlyMap<string, number>): void {
    const { time, group } = this.#stage;
    const counts = new Map<string, number>();
    for (const [member, running] of group.running) {
      for (const { code, severity, message, peers = [] } of running.findings()) {
        if (severity === "info" && code !== "member_slow") continue;
        const key = `${member} ${code} ${peers.join()}`;
        const seconds = (before.get(key) ?? 0) + 1;
        counts.set(key, seconds);
        this.#sightings.push({ atMs: time.now(), member, code, message, peers, seconds });
      }
    }
    time.setTimer(1000, () => this.#watch(counts));
  }
}
