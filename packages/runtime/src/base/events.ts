import { type NodeId, none, RaftError, shown } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import type { ReplicaEvent } from "../api/replica-event.ts";
import { Alerts } from "../time/alerts.ts";
import { guarded } from "../time/guarded.ts";

/** The minimum time between two `message-refused` events about the same peer, in milliseconds. */
const refusalMs = 1000;

/** All instances of the library that a process has loaded know this mark. */
const passiveMark = Symbol.for("quorate.passiveListener");

/**
 * Marks a listener of the library's own. An application that listens to the replica of its store is taken to
 * handle a failure, which such a listener does not.
 */
export function passive(listener: (event: ReplicaEvent) => void): (event: ReplicaEvent) => void {
  return Object.assign(listener, { [passiveMark]: true });
}

/** Whether `listener` comes from `passive`. */
export function isPassive(listener: (event: ReplicaEvent) => void): boolean {
  return passiveMark in listener;
}

const warnMark = Symbol.for("quorate.listenerWarns");

/** Tells the user of an error that no call can reject with. */
type Warn = (error: unknown) => void;

/**
 * Makes a replica give `take` its function for warnings, if it has one, when `listener` subscribes. That
 * works through any wrapper of a replica, since all of them pass listeners on.
 */
export function takingWarn<Listener extends object>(
  listener: Listener,
  take: (warn: Warn) => void,
): Listener {
  return Object.assign(listener, { [warnMark]: take });
}

/** Reports what happens to a replica to its subscribers. */
export class Events {
  readonly #clock: Clock;
  readonly #isMember: (id: NodeId) => boolean;
  readonly #warn: ((error: unknown) => void) | undefined;
  readonly #listeners = new Set<(event: ReplicaEvent) => void>();
  /** The recent refusals, by member; `none` stands for all other nodes. */
  readonly #refusals: Alerts<NodeId>;
  /** The events that are being told. One that a listener causes waits, so that all hear the same order. */
  #due: ReplicaEvent[] | undefined;
  readonly #counts = new Map<ReplicaEvent["kind"], number>();

  /** `isMember` distinguishes members from others, who may use any id. `warn` gets what listeners throw. */
  constructor(clock: Clock, isMember: (id: NodeId) => boolean, warn?: (error: unknown) => void) {
    this.#warn = warn;
    this.#clock = clock;
    this.#isMember = isMember;
    this.#refusals = new Alerts({ windowMs: refusalMs }, clock);
  }

  /** Calls `listener` for every event until the returned function is called. */
  subscribe(listener: (event: ReplicaEvent) => void): () => void {
    if (typeof listener !== "function") {
      throw new RaftError(
        "invalid_argument",
        `a listener must be a function: got ${shown(listener)}`,
      );
    }
    const take: unknown = Reflect.get(listener, warnMark);
    if (typeof take === "function" && this.#warn) Reflect.apply(take, undefined, [this.#warn]);
    // A separate function, so that a listener that subscribes twice is called twice.
    const subscriber = guarded(this.#clock, listener, this.#warn);
    this.#listeners.add(subscriber);
    return () => {
      this.#listeners.delete(subscriber);
    };
  }

  countOf(kind: ReplicaEvent["kind"]): number {
    return this.#counts.get(kind) ?? 0;
  }

  /** Calls all subscribers. Without `warn`, what one throws surfaces separately, outside the replica. */
  emit(event: ReplicaEvent): void {
    this.#counts.set(event.kind, this.countOf(event.kind) + 1);
    if (this.#due !== undefined) return void this.#due.push(event);
    this.#due = [event];
    for (const next of this.#due) this.#tell(next);
    this.#due = undefined;
  }

  #tell(event: ReplicaEvent): void {
    for (const listener of [...this.#listeners]) {
      try {
        listener(event);
      } catch (error) {
        this.#clock.defer(() => {
          throw error;
        });
      }
    }
  }

  /**
   * Reports that something from `peer` was dropped, unless the last such report about this member, or about
   * any non-member, is too recent.
   */
  refuse(peer: NodeId, error: Error): void {
    if (!this.#refusals.note(this.#isMember(peer) ? peer : none)) return;
    this.#refusals.sweep();
    this.emit({ kind: "message-refused", peer, error });
  }
}
