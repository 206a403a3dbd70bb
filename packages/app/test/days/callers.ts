import type { NodeId } from "@quorate/core";
import type { Draw } from "../../../sim/src/engine/draw.ts";
import type { Day, Load } from "./day.ts";
import type { Group } from "./group.ts";
import { type Member, slowMark } from "./member.ts";
import { randomGapMs, type VirtualTime } from "./time.ts";

/** A call, and what became of it. */
export interface Call {
  readonly member: NodeId;
  readonly group: number;
  readonly isRead: boolean;
  /** The same for all calls of one process to one group. */
  readonly caller: string;
  /** How many calls of its load were made before it. */
  readonly ordinal: number;
  readonly beganMs: number;
  endedMs: number;
  /** Where the write has taken effect, or how far the read has seen, if the call has succeeded. */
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
  const ask: Ask = (member, shard) =>
    load.isRead === true
      ? member.read(shard, load.timeoutMs)
      : member.write(shard, command, load.timeoutMs);
  const calls: Call[] = [];
  const place = (): Place => ({
    id: fixed ?? draw.between(1, group.callableCount),
    shard: load.shard ?? draw.below(day.shardCount ?? 1),
  });
  let madeCount = 0;
  const call = async (where: Place): Promise<boolean> => {
    const made = await makeCall(
      stage,
      where,
      { ordinal: madeCount++, isRead: load.isRead === true },
      ask,
    );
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
      await time.sleep(randomGapMs(1000, draw) / load.perSecond);
    }
  }
  await Promise.all(pending);
  return calls;
}

/** How long a member gets to serve the probe, and how long each of its calls may take. */
const [probeMs, probeTimeoutMs] = [120_000, 30_000];

/** Reads from each group at each member, and then writes. Resolves with what has never succeeded, in words. */
export async function probe(stage: Stage): Promise<string[]> {
  const { day, time, group } = stage;
  const deadlineMs = time.now() + probeMs;
  const read: Ask = (member, shard) => member.read(shard, probeTimeoutMs);
  const write: Ask = (member, shard) => member.write(shard, new Uint8Array(1), probeTimeoutMs);
  async function probeAt(place: Place): Promise<string[]> {
    for (const isRead of [true, false]) {
      for (;;) {
        const call = await makeCall(stage, place, { ordinal: 0, isRead }, isRead ? read : write);
        if (call?.position !== undefined) break;
        if (time.now() >= deadlineMs) {
          const what = `member ${place.id} serves no ${isRead ? "read" : "write"} of group ${place.shard}`;
          return [`${what}: ${call?.failure?.message ?? "it does not run"}`];
        }
        await time.sleep(retryMs);
      }
    }
    return [];
  }
  const probes = [];
  for (let id = 1; id <= group.callableCount; id++) {
    for (let shard = 0; shard < (day.shardCount ?? 1); shard++) probes.push(probeAt({ id, shard }));
  }
  return (await Promise.all(probes)).flat();
}

interface Place {
  readonly id: NodeId;
  readonly shard: number;
}

type Ask = (member: Member, shard: number) => Promise<number>;

/**
 * Resolves with nothing if the day keeps the member down, or takes it down before the call has ended. A call
 * at a member that has stopped by itself fails.
 */
function makeCall(
  { time, group, calls }: Stage,
  { id, shard }: Place,
  kind: Pick<Call, "ordinal" | "isRead">,
  ask: Ask,
): Promise<Call | undefined> {
  const member = group.running.get(id);
  const begin = (beganMs: number): Call => {
    const caller = `${member?.serial} ${shard}`;
    return { member: id, group: shard, caller, beganMs, endedMs: Infinity, ...kind };
  };
  const unanswered = (beganMs: number): Call | undefined => {
    const failure = group.stopped.get(id);
    return failure && { ...begin(beganMs), endedMs: time.now(), failure };
  };
  if (member === undefined) return Promise.resolve(unanswered(time.now()));
  const { loop, onEnd } = member;
  return new Promise((resolve, reject) => {
    const askedMs = time.now();
    const giveUp = (): void => resolve(unanswered(askedMs));
    async function run(running: Member): Promise<void> {
      const call = begin(loop.now());
      calls.push(call);
      try {
        call.position = await ask(running, shard);
      } catch (error) {
        call.failure = failureOf(error);
      }
      call.endedMs = loop.now();
      onEnd.delete(giveUp);
      const isClosing = group.running.get(id) !== running;
      resolve(isClosing && call.failure !== undefined ? unanswered(askedMs) : call);
    }
    onEnd.add(giveUp);
    loop.dispatch(() => void run(member).catch(reject));
  });
}

/** Each release has its own class of errors, so `instanceof` cannot tell. */
function failureOf(error: unknown): NonNullable<Call["failure"]> {
  if (!(error instanceof Error && "code" in error)) throw error;
  return { code: String(error.code), message: error.message };
}
