import type { StateMachine } from "../api/state-machine.ts";

type Digest = StateMachine<never, unknown>["digest"];

/**
 * What `inBackground` accepts. A promise that resolves with undefined skips this digest, for example because
 * no view of the state can be taken now. That is no failure, and the replica tries again later.
 */
export type BackgroundDigest = () => Uint8Array | Promise<Uint8Array | undefined>;

/** The symbol is registered, so all loaded instances of the library use the same one. */
const key = Symbol.for("quorate.backgroundDigest");

/**
 * Declares that `digest` takes a view of the state before it returns, as `save` does, so that commands may be
 * applied while its promise is pending. Its state machine must let a restore wait for that promise.
 *
 * The mark is on the function, and not on the state machine. A program may wrap or replace the function with
 * one that reads the state later, and a digest of a later state would stop its replica for good.
 */
export function inBackground<Marked extends NonNullable<Digest>>(digest: Marked): Marked;
export function inBackground(digest: BackgroundDigest): NonNullable<Digest>;
export function inBackground(digest: BackgroundDigest): BackgroundDigest {
  return Object.defineProperty(digest, key, { value: true });
}

/** Whether `inBackground` has marked `digest`. */
export function runsInBackground(digest: Digest): boolean {
  return digest !== undefined && Object.hasOwn(digest, key);
}
