// To add a format, extend `ownFormats` under the rules in docs/internals/membership.md. A group switches as a
// store does, with these differences:
//
// - A group counts as new until it has run a command or a step.
// - The switch is the first entry in the new format, and does nothing else. The leader checks the members
//   again when it appends that entry.
// - A result has the format of its command, so a command that is repeated across the switch keeps both.
// - To become a voter, a learner must also have the migrations that the group has used.
import { RaftError } from "@quorate/core";
import { DataDecoder } from "../values/decoder.ts";
import { DataEncoder } from "../values/encoder.ts";
import { decodeTypedCommand, encodeTypedCommand, type TypedCommand } from "./command.ts";
import { checkHead, headOf } from "./head.ts";
import { decodeTypedResult, encodeReturned, encodeThrown } from "./result.ts";

/** Encodes a state as it was when the encoder was created. */
export type StateEncoder = Pick<DataEncoder, "take" | "preserve" | "memoryBytes">;

/**
 * One way to write commands, results and the state as bytes. A command says which format it has, and its
 * result has the same. Snapshots and digests have that of the group. See docs/internals/membership.md.
 */
export interface TypedFormat {
  readonly number: number;
  readonly encodeCommand: (command: TypedCommand) => Uint8Array;
  readonly decodeCommand: (bytes: Uint8Array) => TypedCommand;
  readonly encodeReturned: typeof encodeReturned;
  readonly encodeThrown: typeof encodeThrown;
  readonly decodeResult: typeof decodeTypedResult;
  /** For snapshots and digests. */
  newEncoder(state: unknown): StateEncoder;
  newDecoder(): Pick<DataDecoder, "add" | "end">;
}

/** What all versions of Quorate understand, and what a group begins with. */
export const firstFormat: TypedFormat = {
  number: 1,
  encodeCommand: encodeTypedCommand,
  decodeCommand: decodeTypedCommand,
  encodeReturned,
  encodeThrown,
  decodeResult: decodeTypedResult,
  newEncoder: (state) => new DataEncoder(state),
  newDecoder: () => new DataDecoder(),
};

const secondHead = headOf(2);

/** The formats that a version of Quorate understands. */
export class Formats {
  readonly #all: readonly TypedFormat[];

  /** `later` are the formats 2, 3 and so on. */
  constructor(later: readonly TypedFormat[]) {
    this.#all = [firstFormat, ...later];
  }

  get newest(): number {
    return this.#all.length;
  }

  /** Throws `unsupported_version`. */
  at(number: number): TypedFormat {
    const format = this.#all[number - 1];
    if (format !== undefined) return format;
    throw new RaftError("unsupported_version", `this version of Quorate has no format ${number}`);
  }

  /** The format of `bytes`, which begin `what`. Throws `malformed` or `unsupported_version`. */
  of(what: "command" | "snapshot", bytes: Uint8Array): TypedFormat {
    return this.at(checkHead(what, bytes, this.newest));
  }

  /** Decodes a command in any known format. Throws `malformed` or `unsupported_version`. */
  decodeCommand(bytes: Uint8Array): TypedCommand {
    return this.of("command", bytes).decodeCommand(bytes);
  }
}

/**
 * The formats that this version of Quorate knows. A format never changes, and is never taken out.
 */
export const ownFormats: Formats = new Formats([]);

/** The formats of state in SQLite. The second has the encoding of the first, but other rules for SQL. */
export const sqliteFormats: Formats = new Formats([
  {
    ...firstFormat,
    number: 2,
    encodeCommand: (command) => encodeTypedCommand(command, secondHead),
    decodeCommand: (bytes) => decodeTypedCommand(bytes, 2),
  },
]);
