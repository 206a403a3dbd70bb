import { type NodeId, RaftError } from "@quorate/core";
import { decodeUtf8, encodeUtf8, ProtoReader } from "@quorate/wire";
import { hostIdMax } from "../api/ids.ts";

/** A number, text, or a list of numbers. */
export type Field = number | string | readonly number[];

/** The first byte of every command and snapshot of the catalog. */
const version = 1;

/** The version, followed by `fields`. */
export function encodeFields(fields: readonly Field[]): Uint8Array {
  const bytes = [version];
  const write = (value: number): void => {
    let rest = value;
    for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) bytes.push((rest % 0x80) + 0x80);
    bytes.push(rest);
  };
  for (const field of fields) {
    if (typeof field === "number") write(field);
    else if (typeof field === "string") {
      const text = encodeUtf8(field, Number.POSITIVE_INFINITY);
      write(text.length);
      bytes.push(...text);
    } else {
      write(field.length);
      for (const value of field) write(value);
    }
  }
  return Uint8Array.from(bytes);
}

/** Reads what `encodeFields` wrote. Throws `malformed`, or `unsupported_version`. */
export class FieldReader {
  readonly #reader: ProtoReader;

  constructor(bytes: Uint8Array) {
    this.#reader = new ProtoReader(bytes);
    const found = this.number();
    if (found === version) return;
    throw new RaftError(
      "unsupported_version",
      `the catalog has format ${found}, and this version knows only ${version}: upgrade this host`,
    );
  }

  get more(): boolean {
    return this.#reader.more;
  }

  number(least = 0, most: number = Number.MAX_SAFE_INTEGER): number {
    const value = this.#reader.number();
    this.check(value >= least && value <= most, `${value} is not from ${least} to ${most}`);
    return value;
  }

  /** One of `choices`, by its position. */
  oneOf<T>(choices: readonly T[]): T {
    const choice = choices[this.number()];
    this.check(choice !== undefined, "there is no such kind");
    return choice;
  }

  host(): NodeId {
    return this.number(1, hostIdMax);
  }

  /** A list of hosts, each once. */
  hosts(): NodeId[] {
    const hosts = this.list(() => this.host());
    this.check(new Set(hosts).size === hosts.length, "a host is named twice");
    return hosts;
  }

  list<T>(read: () => T): T[] {
    const items: T[] = [];
    for (let count = this.number(); count > 0; count--) items.push(read());
    return items;
  }

  text(bytesMax: number): string {
    const bytes = this.#reader.bytes();
    this.check(bytes.length > 0 && bytes.length <= bytesMax, `a name has ${bytes.length} bytes`);
    return decodeUtf8(bytes);
  }

  check(holds: boolean, problem: string): asserts holds {
    if (!holds) throw new RaftError("malformed", `in the catalog, ${problem}`);
  }
}
