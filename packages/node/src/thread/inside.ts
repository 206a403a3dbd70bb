import { isMainThread, type MessagePort, workerData } from "node:worker_threads";
import { type Batch, Link } from "@quorate/coordinate";
import { assert } from "@quorate/core";
import { GuestClock } from "../system/clock.ts";
import { countOwnThread } from "../system/process-memory.ts";
import { inSlices, onBatches, type ReplyWay, sendReply } from "./batches.ts";
import { shareMountCalls } from "./mount-watch.ts";

/** What a `LinkedThread` gives its thread. */
export interface ThreadPorts {
  /** Carries the batches. It is not `parentPort`, on which `node --watch` sends messages of its own. */
  readonly port: MessagePort;
  readonly replies: ReplyWay;
  /** The counts of a `MountWatch`. */
  readonly mount: Int32Array;
}

/**
 * Returns the link of a `LinkedThread`, inside that thread. The program must serve its protocols in the
 * same iteration of the event loop, since the other side learns from the first batch that it may begin.
 */
export function linkToParent(): Link {
  assert(!isMainThread, "the program of a thread runs on a worker thread");
  countOwnThread();
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `LinkedThread` passes it
  const { port, replies, mount } = workerData as ThreadPorts;
  shareMountCalls(mount);
  const send = (batch: Batch): void => port.postMessage(batch);
  const clock = new GuestClock();
  const link = new Link({ send, reply: (batch) => sendReply(replies, batch) }, clock);
  onBatches(
    port,
    inSlices(clock, (batch) => link.receive(batch)),
  );
  setImmediate(() => send([]));
  return link;
}
