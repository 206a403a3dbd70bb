import { type Batch, Link } from "@quorate/coordinate";
import { type Microseconds, type Timeline, usPerMs } from "../../../../src/whole/ports/timeline.ts";
import type { EventLoop } from "./event-loop.ts";

// The simulation differs from real threads in three ways. A synchronous question to a stalled member always
// goes unanswered, even if the stall ends within the 3 s for which it waits. Discovery runs on the member's
// thread, whereas a user's function `discover` runs on the application's. And the calls of a client reach
// the member directly, without passing through the application's thread.

/** How long a batch takes from one thread to the other. */
const crossingUs: Microseconds = 50;

/** The two threads of a process, or the two sides of the link between them. */
export interface Sides<Side> {
  readonly application: Side;
  readonly member: Side;
}

/**
 * Connects two event loops by a channel that keeps the order of batches, and loses none. A question is
 * answered at once, unless the member's loop is blocked: `onWait` must then block the application's.
 */
export function linksBetween(
  timeline: Timeline,
  { application, member }: Sides<EventLoop>,
  onWait: (ms: number) => void,
): Sides<Link> {
  const queues: Sides<Batch[]> = { application: [], member: [] };
  const replies: Batch[] = [];
  const send = (to: keyof Sides<never>, { life }: EventLoop, batch: Batch): void => {
    const deliver = (): void => {
      // A question may have delivered this batch early. A loop that resumes may come to a later one first.
      const due = queues[to].splice(0, queues[to].indexOf(batch) + 1);
      for (const each of due) links[to].receive(each);
    };
    queues[to].push(batch);
    timeline.add(crossingUs, "call", deliver, life);
  };
  const awaitReply = (timeoutMs: number): Batch | undefined => {
    if (timeoutMs === 0 || replies.length > 0) return replies.shift();
    if (!member.life.isPaused) {
      for (const batch of queues.member.splice(0)) links.member.receive(batch);
    } else onWait(Math.min(timeoutMs, Math.ceil((member.blockedUntil - timeline.now) / usPerMs)));
    return replies.shift();
  };
  const links: Sides<Link> = {
    application: new Link(
      { send: (batch) => send("member", member, batch), awaitReply },
      application.clock,
    ),
    member: new Link(
      {
        send: (batch) => send("application", application, batch),
        reply: (batch) => void replies.push(batch),
      },
      member.clock,
    ),
  };
  return links;
}
