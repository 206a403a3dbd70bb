import { Writable } from "node:stream";
import { expect, test } from "vitest";
import { LogOutput } from "./output.ts";

test("LogOutput drops lines that nobody reads, and counts them", async () => {
  const written: string[] = [];
  let take = (): void => {};
  const stream = new Writable({
    write(chunk: Buffer, _, done) {
      written.push(chunk.toString().trim().slice(0, 8));
      take = done;
    },
  });
  const output = new LogOutput(stream, (count) => output.write(`${count} lost`));
  for (const name of ["first", "second", "third"]) output.write(name.padEnd(600_000));
  output.write("fourth");
  while (written.at(-1) !== "2 lost") {
    take();
    await new Promise(setImmediate);
  }
  expect(written).toEqual(["first", "second", "2 lost"]);
  expect(stream.writableLength).toBeLessThan(100);
});
