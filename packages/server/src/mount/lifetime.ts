import { PassThrough, type Readable } from "node:stream";

/**
 * How long a stream of events lasts, in milliseconds. Then the page asks again, and so does the mount ask the
 * application. Where it cannot be seen that the server closes, this is also how long a stream delays that.
 */
const lifeMs = { seen: 30_000, unseen: 5000 };
/** How often to look whether the server closes, in milliseconds: it has no event for that. */
const lookMs = 200;

/** `events` until their time is over, or `isClosing`. What is cut off of the last one is never dispatched. */
export function forAWhile(events: Readable, isClosing: (() => boolean) | undefined): Readable {
  const passed = new PassThrough();
  const endMs = performance.now() + (isClosing === undefined ? lifeMs.unseen : lifeMs.seen);
  const timer = setInterval(() => {
    if (performance.now() < endMs && isClosing?.() !== true) return;
    // A visitor who does not read would hold the connection.
    if (passed.writableEnded) return void passed.destroy();
    events.unpipe(passed);
    passed.end();
  }, lookMs).unref();
  passed.once("close", () => {
    clearInterval(timer);
    events.destroy();
  });
  events.on("error", () => passed.destroy());
  events.once("close", () => {
    if (!events.readableEnded) passed.destroy();
  });
  return events.pipe(passed);
}
