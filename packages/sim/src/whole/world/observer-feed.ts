import { type Message, type NodeId, none } from "@quorate/core";
import type { ReplicaStatus } from "@quorate/runtime";
import { decodeBatch, type Frame } from "@quorate/wire";
import { formatDecision, type WorldEvent } from "../decisions/decision.ts";
import type { WholePlan } from "../plan/plan.ts";
import type { FrameNetwork } from "../ports/frame-network.ts";
import { frameNameOf, type Link } from "../ports/network-deps.ts";
import { type Microseconds, type Timeline, usPerMs } from "../ports/timeline.ts";

/** Something that can be seen of a whole-level run. */
export type WholeSight =
  /**
   * The first sight of a run. It lists all nodes that there may ever be, none of which runs yet.
   */
  | { readonly kind: "begin"; readonly ids: readonly NodeId[]; readonly tickMs: number }
  /** A replica has started. If it `isApart`, it has the log of another group. */
  | { readonly kind: "start"; readonly status: ReplicaStatus; readonly isApart: boolean }
  /** The process of a replica is gone: it crashed, unless it `isClosed`. */
  | { readonly kind: "end"; readonly node: NodeId; readonly isClosed: boolean }
  /** Raft messages leave in one frame. Unless it is lost or delayed, it takes `travelMs`. */
  | {
      readonly kind: "send";
      readonly frame: number;
      readonly messages: readonly Message[];
      readonly travelMs: number;
    }
  /** A replica has taken a frame, possibly not for the first time, and has this status. */
  | { readonly kind: "deliver"; readonly frame: number; readonly status: ReplicaStatus }
  /**
   * A replica has done its pending work, which includes the sends that were reported just before.
   * Its status may be unchanged.
   */
  | { readonly kind: "work"; readonly status: ReplicaStatus }
  /** From now on, exactly these links are cut. */
  | { readonly kind: "cuts"; readonly links: readonly Link[] }
  /** A fault, a call, an operation or an event, as a line of the trace. `node` may be `none`. */
  | { readonly kind: "note"; readonly node: NodeId; readonly text: string };

/**
 * A function that receives the sights of a run in order, with their simulated time. An error that
 * it throws becomes the run's failure.
 */
export type WholeObserver = (sight: WholeSight, timeMs: number) => void;

/** What the feed needs from its world. */
export interface ObserverFeedWorld {
  readonly plan: WholePlan;
  readonly ids: readonly NodeId[];
  readonly timeline: Timeline;
  readonly network: FrameNetwork;
  host(node: NodeId): { readonly replica: Watched | undefined; readonly damage: string };
  delay(link: Link, number: number): Microseconds;
}

interface Watched {
  status(): ReplicaStatus;
}

/**
 * Collects what can be seen of a world during an event, and reports it afterwards, so that the observer never
 * runs inside a replica. It changes nothing.
 */
export class ObserverFeed {
  readonly #world: ObserverFeedWorld;
  readonly #observer: WholeObserver;
  readonly #replicas = new Map<NodeId, Watched>();
  /** The numbers of frames with Raft messages in this run, by link and number on that link. */
  readonly #frames = new Map<string, number>();
  readonly #sights: WholeSight[] = [];
  /** What the sights lead to, and therefore follows them. */
  readonly #notes: WholeSight[] = [];
  readonly #senders = new Set<NodeId>();
  #cuts = "[]";

  constructor(world: ObserverFeedWorld, observer: WholeObserver) {
    this.#world = world;
    this.#observer = observer;
    this.#sights.push({ kind: "begin", ids: world.ids, tickMs: world.plan.tickMs });
  }

  /** A decision is about to be carried out. */
  performs(what: WorldEvent): void {
    const line = formatDecision({ kind: "at", at: 0, what });
    const text = line.slice(line.indexOf(" ") + 1);
    this.#sights.push({ kind: "note", node: "node" in what ? what.node : none, text });
  }

  note(node: NodeId, text: string): void {
    this.#notes.push({ kind: "note", node, text });
  }

  started(node: NodeId): void {
    const { replica, damage } = this.#world.host(node);
    if (replica === undefined) return;
    this.#replicas.set(node, replica);
    this.#sights.push({ kind: "start", status: replica.status(), isApart: damage === "apart" });
  }

  ended(node: NodeId): void {
    const replica = this.#replicas.get(node);
    if (replica === undefined) return;
    if (this.#senders.delete(node)) this.#look(node);
    this.#replicas.delete(node);
    this.#sights.push({ kind: "end", node, isClosed: replica.status().state === "closed" });
  }

  sent(link: Link, { type, payload }: Frame, number: number): void {
    if (type !== "raft") return;
    const frame = this.#frames.size + 1;
    this.#frames.set(frameNameOf(link, number), frame);
    const travelMs = this.#world.delay(link, number) / usPerMs;
    this.#sights.push({ kind: "send", frame, messages: decodeBatch(payload), travelMs });
    this.#senders.add(link.from);
  }

  arrived(link: Link, number: number): void {
    const frame = this.#frames.get(frameNameOf(link, number));
    const status = this.#replicas.get(link.to)?.status();
    if (frame === undefined || status === undefined) return;
    this.#sights.push({ kind: "deliver", frame, status });
  }

  /** An event is over, in which `worker` did its deferred work. */
  report(worker: NodeId = none): void {
    for (const node of this.#senders.add(worker)) this.#look(node);
    this.#senders.clear();
    const links = this.#world.network.cuts;
    const cuts = JSON.stringify(links);
    if (cuts !== this.#cuts) this.#notes.push({ kind: "cuts", links });
    this.#cuts = cuts;
    const timeMs = this.#world.timeline.now / usPerMs;
    for (const sight of [...this.#sights.splice(0), ...this.#notes.splice(0)]) {
      this.#observer(sight, timeMs);
    }
  }

  #look(node: NodeId): void {
    const status = this.#replicas.get(node)?.status();
    if (status !== undefined) this.#sights.push({ kind: "work", status });
  }
}
