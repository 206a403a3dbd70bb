import { closeSync, fsyncSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { NewStateMachine } from "@quorate/runtime";

/** Makes a counter of commands that keeps its state in an open file, as a database does. */
export const fileCounter: NewStateMachine<undefined, number> = async (_, { dir }) => {
  const path = join(dir, "counter");
  closeSync(openSync(path, "a"));
  let [index = 0, count = 0] = readFileSync(path, "utf8").split(" ").map(Number);
  const file = openSync(path, "r+");
  const save = (): unknown => writeSync(file, `${index} ${count}`.padEnd(40), 0);
  return {
    apply(entries) {
      [index, count] = [entries.at(-1)?.index ?? index, count + entries.length];
      save();
      return entries.map(() => new Uint8Array(0));
    },
    query: () => count,
    snapshots: {
      kind: "durable",
      async appliedIndex() {
        fsyncSync(file);
        return index;
      },
      async pin() {
        const bytes = Buffer.from(String(count));
        return {
          async *chunks() {
            yield bytes;
          },
          async release() {},
        };
      },
      async restore(chunks, restoredIndex) {
        [index, count] = [restoredIndex, Number(Buffer.concat(await Array.fromAsync(chunks)))];
        save();
      },
    },
    [Symbol.dispose]: () => closeSync(file),
  };
};
