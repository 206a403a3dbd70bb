// This file creates the inbox, and connects it to the other parts.
import type { MemoryGuard } from "../admission/memory-guard.ts";
import type { Reads } from "../calls/reads.ts";
import type { DiskQueue } from "../disk/queue.ts";
import type { Leadership } from "../leadership/leadership.ts";
import type { Members } from "../members/members.ts";
import type { Observer } from "../observe/observer.ts";
import { isBacklogFull } from "../admission/follower-backlog.ts";
import type { ApplyBacklog } from "../state/apply-backlog.ts";
import type { TickSchedule } from "../time/idle.ts";
import { Inbox, type InboxDeps } from "./inbox.ts";
import type { StateParts } from "./state-parts.ts";
import type { Wiring } from "./wiring.ts";

type Recipient =
  | "events"
  | "forwarding"
  | "proposals"
  | "calls"
  | "companions"
  | "gate"
  | "digests";

interface Neighbours extends Pick<
  InboxDeps,
  Recipient | "sender" | "receiver" | "runs" | "buffers"
> {
  readonly state: StateParts;
  readonly leadership: Leadership;
  readonly observer: Observer;
  readonly diskQueue: DiskQueue;
  readonly applyBacklog: ApplyBacklog;
  readonly memory: MemoryGuard;
  readonly members: Members;
  readonly reads: Pick<Reads<never, unknown>, "onMessage">;
  readonly commitNotifier: { onAnswered(): void } | undefined;
}

/** Creates the part that takes the frames of other nodes. All other parts must exist. */
export function newInbox<Query, Answer>(
  { options, opened, loop, parts }: Wiring<Query, Answer, Neighbours>,
  schedule: TickSchedule | undefined,
): Inbox {
  return new Inbox({
    node: opened.node,
    runs: parts.runs,
    buffers: parts.buffers,
    events: parts.events,
    forwarding: parts.forwarding,
    proposals: parts.proposals,
    calls: parts.calls,
    companions: parts.companions,
    gate: parts.gate,
    survey: parts.state.survey,
    leadership: parts.leadership,
    digests: parts.digests,
    sender: parts.sender,
    receiver: parts.receiver,
    onMessage: (message) => {
      parts.observer.onMessage(message);
      parts.leadership.onMessage(message);
      parts.reads.onMessage(message);
      schedule?.onMessage?.(message);
    },
    isBehind: () =>
      parts.diskQueue.unpersistedBytes > options.unpersistedBytesMax ||
      isBacklogFull(opened.node, parts.applyBacklog.bytes, options) ||
      parts.memory.isBehind,
    isStalled: () => parts.state.lag.isStalled,
    isSilent: () => loop.isSilent(),
    isFutile: (message) => parts.members.isFutile(message),
    now: () => options.clock.now(),
    contradictionMsMax: 10 * options.tickMs * options.electionTimeoutTicks,
    maySend: () => loop.maySend(),
    onAnswered: () => parts.commitNotifier?.onAnswered(),
    onLogLost: (error) => loop.fail(error),
    wake: () => loop.wake(),
  });
}
