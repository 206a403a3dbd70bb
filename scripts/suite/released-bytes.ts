// Tests a package against the JSON that releases have written, which its `test/released-bytes.txt` keeps.
// The compiler does not see that a renamed property is another key on the disk or the wire.
//
// A line of that file has three columns, with tabs between them: the name of a format, the release whose
// encoder wrote the sample, and the bytes. `after 0.11.0` marks what 0.11.0 could not write yet.
// The bytes are ASCII, in which `%` and control characters are escaped as in a URL.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

/** How today's code reads and writes one format. */
export interface Format<Value> {
  decode(bytes: Buffer): Value | undefined;
  encode(value: Value): Uint8Array | string;
  /**
   * What the samples mean, in their order. By default, each means the JSON object in it. A format needs
   * these if its decoder lets unknown keys pass, since only a typed value then follows a rename.
   */
  readonly values?: readonly Value[];
}

/** Checks that the parts of `parts` agree on one type. */
export function format<Value>(parts: Format<Value>): Format<unknown> {
  return parts;
}

/** The format of a type that has no decoder of its own, or whose decoder is private. */
export function plainJson<Value>(...values: readonly Value[]): Format<unknown> {
  return {
    decode: (bytes): unknown => JSON.parse(bytes.toString()),
    encode: JSON.stringify,
    values,
  };
}

/** The samples of the format `name`, in the file beside the test at `testUrl`. */
export function samplesOf(testUrl: string, name: string): readonly string[] {
  return linesBeside(testUrl).flatMap((line) => (line.name === name ? [line.text] : []));
}

/** Defines a test for each format: its samples decode to their values, and encode to the same bytes. */
export function testReleasedBytes(
  testUrl: string,
  formats: Readonly<Record<string, Format<unknown>>>,
): void {
  test.for(Object.entries(formats))("%s has the bytes that releases wrote", ([name, codec]) => {
    const samples = samplesOf(testUrl, name);
    expect(samples).not.toEqual([]);
    const decoded = samples.map((text) => codec.decode(Buffer.from(text)));
    expect(decoded).toEqual(codec.values ?? samples.map(objectIn));
    expect(decoded.map((value) => Buffer.from(codec.encode(value)).toString())).toEqual(samples);
  });
}

function linesBeside(testUrl: string): readonly { name: string; text: string }[] {
  const lines = readFileSync(new URL("released-bytes.txt", testUrl), "utf8").trimEnd().split("\n");
  return lines.map((line) => {
    const [name = "", , escaped = ""] = line.split("\t");
    return { name, text: decodeURIComponent(escaped) };
  });
}

function objectIn(text: string): unknown {
  return JSON.parse(text.slice(Math.max(0, text.indexOf('{"'))));
}
