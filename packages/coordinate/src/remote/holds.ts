import type { Clock } from "@quorate/runtime";
import type { Activity } from "@quorate/store";
import type { Link, Remote } from "../link/link.ts";
import type { Handle, LifeProtocol } from "./protocol.ts";

/**
 * For how many milliseconds new activities join a hold. The member then takes their work for that much
 * older, which is nothing beside the seconds that a departure allows for.
 */
const joinMs = 10;

interface Hold {
  readonly handle: Handle;
  readonly activity: Activity;
  readonly since: number;
  userCount: number;
}

/**
 * Tells a member what its application is doing, so that it can tell others that want to close. Activities
 * of one kind that begin together, as the locks of a busy application do, cross the link as one hold.
 */
export class RemoteHolds {
  readonly #link: Link;
  readonly #remote: Remote<Pick<LifeProtocol, "hold" | "release">>;
  readonly #clock: Clock;
  #newest: Hold | undefined;
  #lastHandle = 0;
  #count = 0;

  constructor(link: Link, clock: Clock) {
    this.#link = link;
    this.#remote = link.remote();
    this.#clock = clock;
  }

  /** Registers an activity with the member, until the returned function is first called. */
  add(activity: Activity): () => void {
    const hold = this.#holdFor(activity);
    hold.userCount += 1;
    // The work may block this thread before this iteration of the event loop ends, so the batch leaves now.
    if (++this.#count === 1) this.#link.flush();
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      this.#count -= 1;
      if (--hold.userCount === 0) this.#remote.tell("release", [hold.handle]);
    };
  }

  #holdFor(activity: Activity): Hold {
    const newest = this.#newest;
    const now = this.#clock.now();
    if (newest?.activity === activity && newest.userCount > 0 && now - newest.since < joinMs) {
      return newest;
    }
    const handle = ++this.#lastHandle;
    this.#remote.tell("hold", [handle, activity]);
    return (this.#newest = { handle, activity, since: now, userCount: 0 });
  }
}
