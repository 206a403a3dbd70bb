import {
  type AppliedOnce,
  type CallOptions,
  type TermOption,
  onClockOf,
  type Proposer,
  proposeWithKey,
} from "@quorate/runtime";
import { NodeClock } from "../system/clock.ts";

/**
 * Proposes `command` under an idempotency key of 1 to 64 bytes, and retries it until the timeout, as a
 * session does. A later call with the same key and command, on any replica, applies nothing and resolves
 * with the first result. The state machine must be wrapped in `exactlyOnce`. Strings stand for their UTF-8.
 *
 * The group remembers a key for at least a minute after its last use, and for up to 24 hours while it has
 * space for it among 65,536 keys and sessions. To keep that minute, it refuses new keys as `busy` beyond about
 * 1,000 a second. More than 64 MiB of results can end it early. **A command whose key has been forgotten is
 * applied again.**
 *
 * Rejects with `idempotency_conflict` if the key was used for another command, with `session_expired` if
 * the key was used but its result was not kept, with `unsupported_version` if the state machine is not
 * wrapped, and otherwise as `propose` of a replica does. The `outcome` of an error says nothing about other
 * calls with the same key.
 *
 * A first result of about 1 MiB or more is not kept. A key can expire early by as much as the members'
 * clocks differ. Keys count towards `memoryBytesMax`, and at that limit they expire only if the state
 * machine is typed state, or has `memoryBytes` or `frees`. For another TTL, propose the result of
 * `encodeSessionCommand` with the kind "once" yourself, and read the answer with `decodeSessionResult`.
 */
export async function proposeOnce(
  replica: Proposer,
  idempotencyKey: Uint8Array | string,
  command: Uint8Array | string,
  options: CallOptions & TermOption = {},
): Promise<AppliedOnce> {
  return onClockOf(replica, new NodeClock(), (clock) =>
    proposeWithKey({ replica, clock }, idempotencyKey, command, options),
  );
}
