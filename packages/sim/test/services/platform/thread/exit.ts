import {
  exitPollMs,
  type ExitStage,
  type MemberConnection,
  replyMsMax,
  stageMsMax,
} from "@quorate/coordinate";
import { departureMsMax } from "@quorate/forming";
import { type Timeline, usPerMs } from "../../../../src/whole/ports/timeline.ts";
import type { EventLoop } from "./event-loop.ts";

/** What the exit of a process needs. */
interface ExitDeps {
  readonly timeline: Timeline;
  readonly connection: Pick<MemberConnection<never>, "beginExit" | "hasExited">;
  /** The event loop of the member's thread. */
  readonly member: EventLoop;
  readonly leaveWaitMs: number | undefined;
}

/**
 * Does what the blocked thread of an application does in one stage of an exit. The promise does not
 * resolve if the process is killed meanwhile.
 */
export function runExitStage(deps: ExitDeps, stage: ExitStage): Promise<void> {
  const { timeline, connection, member } = deps;
  const endAt = timeline.now + stageMsMax(stage, departureMsMax(deps.leaveWaitMs)) * usPerMs;
  connection.beginExit(stage);
  return new Promise((resolve) => {
    const poll = (): void => {
      if (!member.life.isAlive) return;
      const blockedUs = member.life.isPaused ? member.blockedUntil - timeline.now : undefined;
      // A simulated question cannot wait, so it is put off until a real one would be answered or given up.
      if (blockedUs === undefined) ask();
      else if (blockedUs < replyMsMax * usPerMs) timeline.add(blockedUs + 1, "world", poll);
      else timeline.add(replyMsMax * usPerMs, "world", () => member.life.isAlive && ask());
    };
    const ask = (): void => {
      if (connection.hasExited() || timeline.now >= endAt) resolve();
      else timeline.add(exitPollMs * usPerMs, "world", poll);
    };
    poll();
  });
}
