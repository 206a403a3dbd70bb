import { RaftError } from "@quorate/core";
import { ApiError } from "@quorate/client";
import { type Draw, mutate } from "./mutation.ts";

/** A function that reads bytes from untrusted sources. */
export interface Target {
  readonly name: string;
  /** Valid inputs; all test inputs are derived from these. */
  readonly samples: readonly Uint8Array[];
  readonly read: (bytes: Uint8Array) => unknown;
  /** Its share of the inputs: 1, or less if it is slow. */
  readonly share: number;
  /** The error codes that it may throw. */
  readonly codes: readonly string[];
}

/** The names of the decoders that a module exports. */
export type DecoderOf<Module> = Extract<keyof Module, `${"decode" | "parse"}${string}`>;

/** How to test a decoder, apart from its samples. */
export interface TargetOptions<Value> {
  /** By default, the name of the function. */
  readonly name?: string;
  /** By default, `malformed`. */
  readonly codes?: readonly string[];
  /** By default, 1. */
  readonly share?: number;
  /** Encodes a decoded value. If this is decoded and encoded again, the result must be the same bytes. */
  readonly encode?: (value: Value) => Uint8Array | readonly Uint8Array[];
}

/** Tests `decode` with inputs derived from `samples`. */
export function target<Value>(
  decode: (bytes: Uint8Array) => Value,
  samples: readonly Uint8Array[],
  options: TargetOptions<Value> = {},
): Target {
  const { name = decode.name, codes = ["malformed"], share = 1, encode } = options;
  const read = (bytes: Uint8Array): unknown => {
    const value = decode(bytes);
    if (encode === undefined) return value;
    const written = join(encode(value));
    const again = join(encode(decode(written.slice())));
    if (Buffer.compare(written, again) === 0) return value;
    throw new Error("it is written in one way, and in another once it was read again");
  };
  return { name, read, samples, codes, share };
}

/** Tests a function that reads text with inputs derived from `samples`, which are Latin-1. */
export function textTarget(
  parse: (text: string) => unknown,
  samples: readonly string[],
  options: TargetOptions<unknown> = {},
): Target {
  const texts = samples.map((text) => Buffer.from(text, "latin1"));
  const read = (bytes: Uint8Array): unknown => parse(Buffer.from(bytes).toString("latin1"));
  return target(read, texts, { name: parse.name, ...options });
}

/** Joins chunks into one array. */
export function join(chunks: Uint8Array | readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(chunks instanceof Uint8Array ? chunks : Buffer.concat(chunks));
}

/** The results for the inputs of one target. */
export interface TargetReport {
  readonly name: string;
  readonly inputCount: number;
  readonly seconds: number;
  /** The number of inputs for each outcome: `read`, or the code of an error. */
  readonly outcomes: ReadonlyMap<string, number>;
}

/** An input that a target does not handle. */
export class Broken extends Error {
  override readonly name = "Broken";
}

/** Tests `subject` with inputs until `isOver`, which is checked now and then. Rejects with `Broken`. */
export async function tryTarget(
  subject: Target,
  draw: Draw,
  isOver: (inputCount: number) => boolean,
): Promise<TargetReport> {
  const { name, samples, read } = subject;
  const startMs = performance.now();
  const outcomes = new Map<string, number>();
  let inputCount = 0;
  while (!isOver(inputCount)) {
    for (let batch = 0; batch < 100; batch++) {
      const bytes = mutate(draw, samples);
      const pending = outcomeOf(subject, () => read(bytes), bytes);
      const outcome = pending instanceof Promise ? await pending : pending;
      outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
      inputCount += 1;
    }
  }
  return { name, inputCount, seconds: (performance.now() - startMs) / 1000, outcomes };
}

function outcomeOf(
  subject: Target,
  read: () => unknown,
  bytes: Uint8Array,
): string | Promise<string> {
  try {
    const result = read();
    if (!(result instanceof Promise)) return "read";
    return result.then(
      () => "read",
      (error: unknown) => codeOf(subject, error, bytes),
    );
  } catch (error) {
    return codeOf(subject, error, bytes);
  }
}

/** The code of an error that the target may throw. Throws `Broken` for all others. */
function codeOf({ name, codes }: Target, error: unknown, bytes: Uint8Array): string {
  const isCoded = error instanceof RaftError || error instanceof ApiError;
  if (isCoded && codes.includes(error.code)) return error.code;
  const hex = Buffer.from(bytes).toString("hex");
  throw new Broken(`${name} failed with ${String(error)} on ${hex}`, { cause: error });
}
