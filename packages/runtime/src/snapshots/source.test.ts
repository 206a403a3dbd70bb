import { confStateOf } from "@quorate/core";
import { expect, test } from "vitest";
import { PinnedSource } from "./source.ts";

const metadata = {
  snapshot: { term: 1, index: 9, confState: confStateOf([1]) },
  members: new Uint8Array(0),
  id: new Uint8Array(16),
};

/** A state of 40 bytes that contain their own offsets, which is read without ever waiting. */
const pinned = {
  async *chunks(): AsyncGenerator<Uint8Array, void> {
    for (let offset = 0; offset < 40; offset++) yield Uint8Array.of(offset);
  },
  release: async (): Promise<void> => {},
};

const spare = new Uint8Array(74);

test("PinnedSource lets other work go first while it skips what the follower has", async () => {
  let pauseCount = 0;
  const source = new PinnedSource(metadata, pinned, async () => {
    pauseCount++;
  });
  expect(await source.read(0, 10, spare)).toHaveLength(10);
  expect(await source.read(10, 10, spare)).toHaveLength(10);
  expect(pauseCount).toBe(0);
  expect((await source.read(35, 10, spare))[0]).toBe(35);
  expect(pauseCount).toBe(2);
  expect((await source.read(30, 10, spare))[0]).toBe(30);
  expect(pauseCount).toBe(5);
  await source.close();
});

test("PinnedSource skips nothing more once its stream has ended", async () => {
  const ended = new Error("ended");
  const source = new PinnedSource(metadata, pinned, () => Promise.reject(ended));
  await expect(source.read(30, 10, spare)).rejects.toBe(ended);
  await source.close();
});
