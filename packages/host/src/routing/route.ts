import { type NodeId, none, RaftError, type Term } from "@quorate/core";
import type { Replica, ReplicaEvent } from "@quorate/runtime";
import type { GroupPlace } from "../api/groups.ts";
import { hostOf } from "../api/ids.ts";

/** A copy of a group. */
export type Copy = Replica<unknown, unknown>;

/** Who follows a route. */
export interface RouteListener {
  /** Called when the place has changed, or the copy here has become usable or unusable. */
  onChange(): void;
  /** An event of the copy here, or another leader that a host has told of. */
  onEvent(event: ReplicaEvent): void;
}

/** Where the calls to one group go from this host: to the copy here if that is usable, or to the leader. */
export class Route {
  readonly place: GroupPlace;
  /**
   * The copy here, while it is usable: it runs, and it votes. One that joins has not caught up yet, and one
   * that leaves could be gone before it has the answers to its calls.
   */
  copy: Copy | undefined;
  /** Whether that copy takes no commands for now. */
  isFull = false;
  /** The host that leads, as far as is known here, and its term. */
  leader: NodeId = none;
  term: Term = 0;
  /** How many calls another host has answered as the leader. */
  answerCount = 0;
  readonly #listeners = new Set<RouteListener>();
  #watched: Copy | undefined;
  #unwatch: (() => void) | undefined;
  #failure: string | undefined;

  constructor(place: GroupPlace) {
    this.place = place;
    place.onChange(() => this.#look());
    this.#look();
  }

  /** Tells `listener` until the returned function is called. */
  follow(listener: RouteListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** The copy of another host says that `leader` leads in `term`. */
  learn(leader: NodeId, term: Term): void {
    if (this.copy !== undefined || term < this.term) return;
    if (leader === this.leader && term === this.term) return;
    this.leader = leader;
    this.term = term;
    this.#tell({ kind: "leader-changed", term, leader });
  }

  /** `host` has not answered: it is no longer asked first. */
  doubt(host: NodeId): void {
    if (host === this.leader) this.learn(none, this.term);
  }

  /** Why there is no usable copy here. */
  absence(): RaftError {
    if (this.#failure !== undefined) {
      return new RaftError("unavailable", `its copy has failed: ${this.#failure}`);
    }
    const state = this.#watched === undefined ? "not open" : "joining or leaving the group";
    return new RaftError("unavailable", `its copy is ${state}`);
  }

  #look(): void {
    const { copy } = this.place;
    if (copy !== this.#watched) {
      this.#unwatch?.();
      this.#watched = copy;
      this.#unwatch = copy?.subscribe((event) => this.#onEvent(event));
    }
    const status = copy?.status();
    const isRunning = status?.state === "running" || status?.state === "full";
    this.copy = isRunning && status.confState.voters.includes(status.id) ? copy : undefined;
    this.isFull = status?.state === "full";
    this.#failure = status?.failure;
    if (isRunning && this.copy !== undefined) {
      this.leader = hostOf(status.leader);
      this.term = status.term;
    }
    for (const listener of [...this.#listeners]) listener.onChange();
  }

  #onEvent(event: ReplicaEvent): void {
    if (event.kind === "leader-changed") {
      this.leader = hostOf(event.leader);
      this.term = event.term;
    }
    // The end of a copy is not that of the group.
    if (event.kind !== "failed" && event.kind !== "removed") this.#tell(event);
    if (changesOfUse.has(event.kind)) this.#look();
  }

  #tell(event: ReplicaEvent): void {
    for (const listener of [...this.#listeners]) listener.onEvent(event);
  }
}

const changesOfUse: ReadonlySet<ReplicaEvent["kind"]> = new Set([
  "members-changed",
  "snapshot-restored",
  "disk-full",
  "disk-recovered",
  "failed",
  "removed",
]);

/** Makes the copy of the group on the host of `to` lead, whichever id it has, or else the best one. */
export function transferOn(
  copy: Copy,
  to: NodeId | undefined,
  options: Parameters<Copy["transferLeadership"]>[1],
): Promise<NodeId> {
  const voter = copy.members.list().confState.voters.find((id) => hostOf(id) === to);
  return copy.transferLeadership(voter ?? to, options);
}

/** What a caller is told if a copy has ended under its call. The group goes on, so it may try again. */
export function withoutEnd(error: unknown): unknown {
  if (!(error instanceof RaftError)) return error;
  const [reason, options] = ["the copy that had the call has ended", { cause: error }];
  if (error.code === "stopped") return new RaftError("leadership_lost", reason, options);
  if (error.code !== "closed" && error.code !== "removed") return error;
  return new RaftError("unavailable", reason, options);
}
