import { assert, type LogIndex, RaftError } from "@quorate/core";
import { FrameMemory } from "@quorate/wire";
import { bytesOf } from "../options/bytes.ts";
import { onceKeyBytesMax } from "./limits.ts";
import { sessionTraces } from "./traces.ts";
import { isUint48, readUint48, uint48Bytes, uint48Max, writeUint48 } from "./uint48.ts";

/**
 * The encoding of commands for a state machine wrapped in `exactlyOnce`. They live in logs for years and
 * cross the network between versions, so the format may only change with a new version number.
 *
 * ```text
 * command := plain | ff 71 73 version kind fields
 *
 * plain    any bytes that do not begin with ff 71 73: a command of the inner machine, as it is
 * version  01
 *
 * kind          fields
 * 1  plain      command
 * 2  open       stamp ttlMs
 * 3  close      stamp session
 * 4  command    stamp session sequence floor command
 * 5  once       stamp ttlMs keyBytes key command
 *
 * size      field     value
 * 6         stamp     the proposer's time of day, in milliseconds since 1970
 * 6         ttlMs     how long the session, or the key, is remembered after its last use; at least 1
 * 6         session   the log index of the command that opened the session, at least 1
 * 6         sequence  numbers the commands of a session; at least 1
 * 6         floor     1 to `sequence`; all commands of the session below it are answered
 * 1         keyBytes  1 to 64
 * keyBytes  key       any bytes
 * the rest  command   any bytes: a command of the inner machine
 * ```
 *
 * Numbers are big-endian, bytes are in hexadecimal. UTF-8 text never contains a byte ff, Protocol Buffers
 * and CBOR never begin with one, and three bytes seldom match by chance. So a plain command is not mistaken
 * for a session command of a later version, which would stop the group.
 *
 * Example: the command `hi`, stamped 1 ms after the start of 1970, with number 7 of session 258, whose
 * commands below 5 have all been answered, is
 * `ff7173 01 04 000000000001 000000000102 000000000007 000000000005 6869`.
 *
 * Every replica agrees that a command which breaks these rules is malformed: it is skipped, with a result
 * that says so. A command of a later version is different: replicas that know the version apply it, so a
 * replica that does not must stop, or its state would silently diverge.
 */
const magicFirst = 0xff;
const magic = [magicFirst, 0x71, 0x73] as const;
const version = 1;
const kinds = { plain: 1, open: 2, close: 3, command: 4, once: 5 } as const;
const versionHead = Uint8Array.of(...magic, version);
const headBytes = magic.length + 2;

/** A command of the inner machine that belongs to a session. */
export interface CommandOfSession {
  readonly kind: "command";
  /** The proposer's time of day, in milliseconds since 1970. */
  readonly stamp: number;
  /** The log index at which the session was opened. */
  readonly session: LogIndex;
  /** The number of the command within the session, from 1; it stays the same when the command is repeated. */
  readonly sequence: number;
  /**
   * A number from 1 to `sequence`. The proposer has the answers to all commands below it, and will
   * not repeat them.
   */
  readonly floor: number;
  readonly command: Uint8Array;
}

/** A command of the inner machine that forms its own session, identified by the key. */
export interface CommandOnce {
  readonly kind: "once";
  /** The proposer's time of day, in milliseconds since 1970. */
  readonly stamp: number;
  /** How long the key is remembered after its last use, in milliseconds of log time. */
  readonly ttlMs: number;
  /** A key of 1 to 64 bytes that is unique to this command. */
  readonly key: Uint8Array;
  readonly command: Uint8Array;
}

/** A command for a machine wrapped in `exactlyOnce`. */
export type SessionCommand =
  /** A command outside any session, which is applied every time it occurs in the log. */
  | { readonly kind: "plain"; readonly command: Uint8Array }
  /** Opens a session, which is identified by the log index of this command. */
  | { readonly kind: "open"; readonly stamp: number; readonly ttlMs: number }
  /** Forgets a session. */
  | { readonly kind: "close"; readonly stamp: number; readonly session: LogIndex }
  | CommandOfSession
  | CommandOnce;

/** The result of decoding bytes from the log. The arrays of a command are views of the bytes. */
export type DecodedSessionCommand =
  | SessionCommand
  /** The bytes violate the format. `reason` is for people. */
  | { readonly kind: "malformed"; readonly reason: string }
  /** The command was written by a later version of this program. */
  | { readonly kind: "unsupported"; readonly version: number };

/**
 * Encodes `command`. Throws `invalid_argument` if a field is out of range. A string in place of bytes, which
 * may come from JavaScript, stands for its UTF-8.
 */
export function encodeSessionCommand(command: SessionCommand): Uint8Array {
  switch (command.kind) {
    case "plain": {
      const inner = checkedBytes("command", command.command);
      // A command that cannot be mistaken for anything else needs no header.
      return hasSessionHead(inner) ? encoded("plain", [], inner) : inner;
    }
    case "open": {
      const { stamp, ttlMs } = command;
      return encoded("open", [field("stamp", stamp, 0), field("ttlMs", ttlMs, 1)]);
    }
    case "close": {
      const { stamp, session } = command;
      return encoded("close", [field("stamp", stamp, 0), field("session", session, 1)]);
    }
    case "command":
      return encodeCommandOfSession(command, command.command);
    case "once":
      return encodeOnce(command, command.command);
  }
}

/** The most bytes that precede a command of the inner machine, which are those with the longest key. */
const headroomBytes = headBytes + 2 * uint48Bytes + 1 + onceKeyBytesMax;

const envelopeMemory = new FrameMemory();

/** A copy of a command of the inner machine, with headroom before it for the fields of a session. */
export class Envelope {
  readonly #bytes: Uint8Array;
  /** The offset of the command in `#bytes`. */
  #start = headroomBytes;
  #isSealed = false;

  constructor(command: Uint8Array) {
    this.#bytes = envelopeMemory.take(headroomBytes + command.length);
    this.#bytes.set(command, headroomBytes);
  }

  /** How much memory the envelope takes. */
  get byteCount(): number {
    return this.#bytes.length;
  }

  get command(): Uint8Array {
    return this.#bytes.subarray(this.#start);
  }

  /**
   * Puts `bytes` in the place of the command's first byte, without copying the rest. They take the space of
   * an idempotency key, so a command of a session can grow by 53 bytes.
   */
  replaceFirstByte(bytes: Uint8Array): void {
    assert(!this.#isSealed, "a sealed command never changes");
    this.#start -= bytes.length - 1;
    this.#bytes.set(bytes, this.#start);
  }

  /**
   * Encodes the command with `fields`. The first call copies nothing. Later ones do, because an earlier
   * result may be in a log or on its way, and must never change.
   */
  seal(fields: Omit<CommandOfSession, "command"> | Omit<CommandOnce, "command">): Uint8Array {
    const head =
      fields.kind === "once"
        ? encodeOnce(fields, nothing)
        : encodeCommandOfSession(fields, nothing);
    const start = this.#start - head.length;
    assert(start >= 0, "the fields fit before the command");
    const bytes = this.#isSealed ? this.#bytes.slice(start) : this.#bytes.subarray(start);
    this.#isSealed = true;
    bytes.set(head);
    return bytes;
  }
}

function encodeCommandOfSession(
  fields: Omit<CommandOfSession, "command">,
  command: Uint8Array,
): Uint8Array {
  const { stamp, session, sequence, floor } = fields;
  if (floor > sequence) {
    throw new RaftError("invalid_argument", `floor is ${floor}, must be at most ${sequence}`);
  }
  const numbers = [
    field("stamp", stamp, 0),
    field("session", session, 1),
    field("sequence", sequence, 1),
    field("floor", floor, 1),
  ];
  return encoded("command", numbers, checkedBytes("command", command));
}

function encodeOnce(fields: Omit<CommandOnce, "command">, given: Uint8Array): Uint8Array {
  const { stamp, ttlMs } = fields;
  const key = checkedBytes("key", fields.key);
  const command = checkedBytes("command", given);
  if (key.length < 1 || key.length > onceKeyBytesMax) {
    const range = `must have 1 to ${onceKeyBytesMax}`;
    throw new RaftError("invalid_argument", `the key has ${key.length} bytes, ${range}`);
  }
  const rest = new Uint8Array(1 + key.length + command.length);
  rest[0] = key.length;
  rest.set(key, 1);
  rest.set(command, 1 + key.length);
  return encoded("once", [field("stamp", stamp, 0), field("ttlMs", ttlMs, 1)], rest);
}

function encoded(
  kind: keyof typeof kinds,
  numbers: readonly number[],
  rest: Uint8Array = nothing,
): Uint8Array {
  const bytes = new Uint8Array(headBytes + numbers.length * uint48Bytes + rest.length);
  bytes.set(versionHead);
  bytes[versionHead.length] = kinds[kind];
  let offset = headBytes;
  for (const value of numbers) offset = writeUint48(bytes, offset, value);
  bytes.set(rest, offset);
  return bytes;
}

const nothing = new Uint8Array(0);

function checkedBytes(name: string, given: Uint8Array): Uint8Array {
  const bytes = bytesOf(name, given);
  if (bytes instanceof RaftError) throw bytes;
  return bytes;
}

function field(name: string, value: number, least: number): number {
  if (isUint48(value, least)) return value;
  const range = `must be an integer from ${least} to ${uint48Max}`;
  throw new RaftError("invalid_argument", `${name} is ${value}, ${range}`);
}

/** Whether `bytes` begin with the header of this format, as few plain commands do. */
export function hasSessionHead(bytes: Uint8Array): boolean {
  return bytes[0] === magicFirst && bytes[1] === magic[1] && bytes[2] === magic[2];
}

/** Whether `bytes` begin like a command that opens a session or has an idempotency key. Decodes nothing. */
export function mayAddSession(bytes: Uint8Array): boolean {
  return hasSessionHead(bytes) && (bytes[4] === kinds.once || bytes[4] === kinds.open);
}

/** The bytes of a numbered command up to the end of its number. */
const numberedBytes = headBytes + 3 * uint48Bytes;

/**
 * Whether `a` and `b` are the same attempt at one command of a session: they agree in their stamp, session
 * and number. Commands of any other kind have no identity, even if all their bytes are equal.
 */
export function isSameAttempt(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length || a.length < numberedBytes) return false;
  for (let offset = numberedBytes - 1; offset >= 0; offset--) {
    if (a[offset] !== b[offset]) return false;
  }
  return hasSessionHead(a) && a[3] === version && a[4] === kinds.command;
}

/** Decodes a command for a machine that is wrapped in `exactlyOnce`. Never throws. */
export function decodeSessionCommand(bytes: Uint8Array): DecodedSessionCommand {
  if (!hasSessionHead(bytes)) return { kind: "plain", command: bytes };
  sessionTraces.decodedCount += 1;
  return decodeHeaded(bytes);
}

/** Decodes `bytes`, which begin with the header, for those who do not carry out the command. */
export function decodeHeaded(bytes: Uint8Array): DecodedSessionCommand {
  const found = bytes[3] ?? 0;
  const kind = bytes[4] ?? 0;
  if (found > version) return { kind: "unsupported", version: found };
  if (found !== version) return malformed(`version is ${found}, must be ${version}`);
  if (kind === kinds.plain) return { kind: "plain", command: bytes.subarray(headBytes) };

  const needed = neededBytes[kind];
  if (needed === undefined) return malformed(`kind is ${kind}`);
  if (bytes.length < needed) return malformed("it is cut short");
  const stamp = numberAt(bytes, 0);
  const second = numberAt(bytes, 1);
  if (kind === kinds.command) return decodeCommandOfSession(bytes, stamp, second);
  if (kind === kinds.once) return decodeOnce(bytes, stamp, second);
  if (bytes.length > needed) return malformed("bytes follow its end");
  if (second < 1) return malformed("the second number is 0");
  return kind === kinds.open
    ? { kind: "open", stamp, ttlMs: second }
    : { kind: "close", stamp, session: second };
}

/** Reads one of the numbers that follow the header. */
function numberAt(bytes: Uint8Array, place: number): number {
  return readUint48(bytes, headBytes + place * uint48Bytes);
}

/** The minimum length of a command of each kind, in bytes. */
const neededBytes: Readonly<Record<number, number>> = {
  [kinds.open]: headBytes + 2 * uint48Bytes,
  [kinds.close]: headBytes + 2 * uint48Bytes,
  [kinds.command]: headBytes + 4 * uint48Bytes,
  [kinds.once]: headBytes + 2 * uint48Bytes + 1,
};

function decodeCommandOfSession(
  bytes: Uint8Array,
  stamp: number,
  session: LogIndex,
): DecodedSessionCommand {
  const sequence = numberAt(bytes, 2);
  const floor = numberAt(bytes, 3);
  if (session < 1) return malformed("session is 0");
  if (floor < 1 || floor > sequence) return malformed(`floor is ${floor} of ${sequence}`);
  const command = bytes.subarray(headBytes + 4 * uint48Bytes);
  return { kind: "command", stamp, session, sequence, floor, command };
}

function decodeOnce(bytes: Uint8Array, stamp: number, ttlMs: number): DecodedSessionCommand {
  if (ttlMs < 1) return malformed("ttlMs is 0");
  const start = headBytes + 2 * uint48Bytes + 1;
  const keyBytes = bytes[start - 1] ?? 0;
  if (keyBytes < 1 || keyBytes > onceKeyBytesMax) {
    return malformed(`the key has ${keyBytes} bytes, must have 1 to ${onceKeyBytesMax}`);
  }
  if (bytes.length < start + keyBytes) return malformed("the key is cut short");
  const key = bytes.subarray(start, start + keyBytes);
  return { kind: "once", stamp, ttlMs, key, command: bytes.subarray(start + keyBytes) };
}

function malformed(reason: string): DecodedSessionCommand {
  return { kind: "malformed", reason };
}

/** Returns the stamp for the time of day `wallMs`, within the range that a command can hold. */
export function stampOf(wallMs: number): number {
  return Math.min(uint48Max, Math.max(0, Math.floor(wallMs)));
}
