import {
  innerOf,
  openSession as openWith,
  type Proposer,
  type Session,
  type SessionOptions as OptionsWithClock,
} from "@quorate/runtime";
import { NodeClock } from "../system/clock.ts";

/** Options of a session. */
export type SessionOptions = Omit<OptionsWithClock, "clock">;

/**
 * Opens a session with the group of `replica`, whose state machine must be wrapped in
 * `exactlyOnce`. A command whose outcome is unknown is proposed again, and is still applied only
 * once.
 *
 * Rejects with `unsupported_version` if the state machine is not wrapped, and otherwise as
 * `propose` of a replica does. It is safe to try again after any error: unused sessions are
 * forgotten.
 */
export async function openSession(
  replica: Proposer,
  options: SessionOptions = {},
): Promise<Session> {
  const { simulated } = innerOf(replica);
  if (simulated === undefined) return openWith(replica, { ...options, clock: new NodeClock() });
  const session = await simulated.attend(openWith(replica, { ...options, clock: simulated.clock }));
  return {
    propose: (command, given) => simulated.attend(session.propose(command, given)),
    close: (given) => simulated.attend(session.close(given)),
  };
}
