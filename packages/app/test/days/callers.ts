import type { NodeId } from "@quorate/core";
import type { Draw } from "../../../sim/src/engine/draw.ts";
import type { Day, Load } from "./day.ts";
import type { Group } from "./group.ts";
import { slowMark } from "./member.ts";
import type { VirtualTime } from "./time.ts";

/** A call, and what became of it. */
export interface Call {
  readonly member: NodeId;
  /** The same for all calls of one process to one group. */
  readonly caller: string;
  /** How many calls of its load were made before it. */
  readonly ordinal: number;
  readonly beganMs: number;
  endedMs: number;
  /** Where the write has taken effect, if it has succeeded. */
  position?: number | undefined;
  /** The code of the error and its message, if the call has failed. */
  failure?: { readonly code: string; readonly message: string };
}

/** What the callers of a day share. */
export interface Stage {
  readonly day: Day;
  readonly time: VirtualTime;
  readonly group: Group;
  /** All calls of the day, in the order in which they were made. */
  readonly calls: Call[];
}

/** How long a waiting caller pauses after a failure. */
const retryMs = 100;

/** Makes the calls of `load`, and resolves with them once all have ended. */
export async function makeCalls(stage: Stage, load: Load, draw: Draw): Promise<readonly Call[]> {
  const { day, time, group } = stage;
  const fixed = load.at === "all" ? undefined : group.idOf(load.at);
  const command = new Uint8Array(load.bytes).fill(load.isSlow === true ? slowMark : 97);
  const calls: Call[] = [];
  const place = (): Place => ({
    id: fixed ?? draw.between(1, day.memberCount),
    shard: draw.below(day.shardCount ?? 1),
  });
  let madeCount = 0;
  const call = async (where: Place): Promise<boolean> => {
    const made = await makeCall(stage, where, madeCount++, command, load.timeoutMs);
    if (made !== undefined) calls.push(made);
    return made?.position !== undefined;
  };
  async function keepCalling(where: Place, count: number): Promise<void> {
    for (let done = 0; done < count; done++) if (!(await call(where))) await time.sleep(retryMs);
  }
  await time.sleep(load.afterMs ?? 0);
  const pending: Promise<unknown>[] = [];
  if (load.kind === "loop") {
    const count = load.count / load.callerCount;
    while (pending.length < load.callerCount) pending.push(keepCalling(place(), count));
  } else {
    while (pending.length < load.count) {
      pending.push(call(place()));
      if (load.kind === "burst") continue;
      const uniform = draw.between(1, 1_000_000) / 1_000_000;
      await time.sleep((-1000 * Math.log(uniform)) / load.perSecond);
    }
  }
  await Promise.all(pending);
  return calls;
}

interface Place {
  readonly id: NodeId;
  readonly shard: number;
}

/** Resolves with nothing if the member is down, or goes down before the call has ended. */
function makeCall(
  { group, calls }: Stage,
  { id, shard }: Place,
  ordinal: number,
  command: Uint8Array,
  timeoutMs: number,
): Promise<Call | undefined> {
  const member = group.running.get(id);
  if (member === undefined) return Promise.resolve(undefined);
  const { loop, onEnd, serial } = member;
  return new Promise((resolve, reject) => {
    const giveUp = (): void => resolve(undefined);
    async function write(): Promise<void> {
      const caller = `${serial} ${shard}`;
      const call: Call = { member: id, caller, ordinal, beganMs: loop.now(), endedMs: Infinity };
      calls.push(call);
      try {
        call.position = await member?.write(shard, command, timeoutMs);
      } catch (error) {
        call.failure = failureOf(error);
      }
      call.endedMs = loop.now();
      onEnd.delete(giveUp);
      resolve(call);
    }
    onEnd.add(giveUp);
    loop.dispatch(() => void write().catch(reject));
  });
}

/** Each release has its own class of errors, so `instanceof` cannot tell. */
function failureOf(error: unknown): NonNullable<Call["failure"]> {
  if (!(error instanceof Error && "code" in error)) throw error;
  return { code: String(error.code), message: error.message };
}
