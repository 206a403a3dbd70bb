import { RaftError } from "@quorate/core";

/**
 * What tells an error from others with the same code, where Quorate itself reacts to the difference. It is
 * not published, and neither frames nor HTTP have a field for it: `errorOfPeer` supplies it for those.
 */
export type Subcode =
  /** With `busy`: the leader lacks memory for the command. Sending less does not help. */
  | "no_memory"
  /** With `busy`: the leader takes no new idempotency key for now. Other commands are not affected. */
  | "no_key_space"
  /** With `snapshot_failed`: a durable state machine lacks entries that the log no longer has. */
  | "state_lost"
  /** With `corrupt`, from any function of a state machine: its files are damaged, so its replica must stop. */
  | "state_damaged";

/** All instances of the library that a process has loaded use the same key. */
const key: unique symbol = Symbol.for("quorate.subcode");

/** Attaches `subcode` to `error` as a hidden property, and returns the error. */
export function withSubcode(subcode: Subcode | undefined, error: RaftError): RaftError {
  return subcode === undefined ? error : Object.defineProperty(error, key, { value: subcode });
}

/** What `withSubcode` has attached to `error`, if anything. */
export function subcodeOf(error: unknown): Subcode | undefined {
  if (!(error instanceof RaftError)) return undefined;
  const holder: RaftError & { readonly [key]?: Subcode } = error;
  return holder[key];
}
