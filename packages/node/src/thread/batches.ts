import { type MessagePort, receiveMessageOnPort } from "node:worker_threads";
import type { Batch } from "@quorate/coordinate";
import type { Clock } from "@quorate/runtime";
import { isDeno } from "../system/host.ts";

/** One end of the way for replies, which a thread can read while it blocks. */
export interface ReplyWay {
  readonly port: MessagePort;
  /** Its only item counts the replies that were sent. Both threads share its memory. */
  readonly count: Int32Array;
}

/** Sends a reply, and wakes the thread that waits for it. */
export function sendReply({ port, count }: ReplyWay, batch: Batch): void {
  port.postMessage(batch);
  Atomics.add(count, 0, 1);
  Atomics.notify(count, 0);
}

/** Blocks until the next reply has arrived. Returns undefined after `timeoutMs` milliseconds. */
export function awaitReply({ port, count }: ReplyWay, timeoutMs: number): Batch | undefined {
  for (;;) {
    const sentCount = Atomics.load(count, 0);
    const received: { message: Batch } | undefined = receiveMessageOnPort(port);
    if (received !== undefined) return received.message;
    if (timeoutMs === 0 || Atomics.wait(count, 0, sentCount, timeoutMs) === "timed-out") {
      return undefined;
    }
  }
}

/** For how long batches are handled before yielding to the event loop, in milliseconds. */
const sliceMs = 20;

/**
 * Returns a function that passes batches on to `receive`, in their order, but only for a limited time
 * in each iteration of the event loop. A port delivers a thousand messages in a row, so a large burst of calls
 * would otherwise keep a member from its sockets and timers for many seconds.
 */
export function inSlices(
  clock: Pick<Clock, "now" | "defer">,
  receive: (batch: Batch) => void,
): (batch: Batch) => void {
  /** The link limits the calls and the bytes that can be in here. */
  const waiting: Batch[] = [];
  let endsAt: number | undefined;
  const hasTime = (): boolean => {
    if (endsAt === undefined) {
      endsAt = clock.now() + sliceMs;
      clock.defer(onIteration);
    }
    return clock.now() < endsAt;
  };
  const step = (): void => {
    const batch = hasTime() ? waiting.shift() : undefined;
    if (batch !== undefined) receive(batch);
  };
  const onIteration = (): void => {
    endsAt = undefined;
    // Each batch is an event of its own, since a link counts on promise jobs to run between two batches.
    for (let count = waiting.length; count > 0; count--) clock.defer(step);
  };
  return (batch) => {
    waiting.push(batch);
    step();
  };
}

/** Passes each batch that arrives at `port` to `receive`. */
export function onBatches(port: MessagePort, receive: (batch: Batch) => void): void {
  if (!isDeno()) return void port.on("message", receive);
  // In Deno, byte arrays take about a hundred times as long to reach a listener that `on` has added.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only a link sends on this port
  port.addEventListener("message", (event) => receive(Reflect.get(event, "data") as Batch));
  port.start();
}
