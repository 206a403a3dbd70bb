// @module-tag long
import { mkdir, readdir, rmdir, writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { RaftError } from "@quorate/core";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { findHolder, lockDirectory } from "../src/disk/directory-lock.ts";
import { startChild, temporaryDirectory } from "./processes.ts";
import { until } from "./until.ts";

async function codeOf(attempt: Promise<unknown>): Promise<string> {
  try {
    await attempt;
    return "none";
  } catch (error) {
    return error instanceof RaftError ? error.code : String(error);
  }
}

test("lockDirectory refuses a directory that this process has, until it is released", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  const lock = await lockDirectory(directory);
  await expect(lockDirectory(directory)).rejects.toThrow(
    `locked: ${directory} is in use by process ${process.pid}, which is this very process`,
  );
  await lock.release();
  await lock.release();
  const again = await lockDirectory(directory);
  await again.release();
  expect(await readdir(directory)).toEqual([]);
});

longTest("lockDirectory names the directory and the process that has it", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  const holder = startChild("lock-child.mjs", [directory]);
  expect(await holder.firstLine()).toBe("held");
  await expect(lockDirectory(directory)).rejects.toThrow(
    `locked: ${directory} is in use by process ${holder.pid}`,
  );
});

test("a killed holder leaves nothing that stands in the way", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  for (let round = 0; round < sized(1, 3); round++) {
    const holder = startChild("lock-child.mjs", [directory]);
    expect(await holder.firstLine()).toBe("held");
    await holder.kill();
  }
  expect(await readdir(directory)).toHaveLength(1);
  const lock = await lockDirectory(directory);
  await lock.release();
  expect(await readdir(directory)).toEqual([]);
});

longTest("a stopped holder still has the lock", async () => {
  const directory = await temporaryDirectory();
  const holder = startChild("lock-child.mjs", [directory]);
  expect(await holder.firstLine()).toBe("held");
  holder.signal("SIGSTOP");
  await expect(lockDirectory(directory)).rejects.toThrow(
    `locked: ${directory} is in use by process ${holder.pid}`,
  );
  await holder.kill();
  await (await lockDirectory(directory)).release();
});

longTest(
  "of processes that start at the same instant after a crash exactly one gets the lock",
  async () => {
    const directory = await temporaryDirectory();
    for (let round = 0; round < 5; round++) {
      const crashed = startChild("lock-child.mjs", [directory]);
      expect(await crashed.firstLine()).toBe("held");
      await crashed.kill();
      const startMs = String(Date.now() + 300);
      const racers = [1, 2, 3].map(() => startChild("lock-child.mjs", [directory, startMs]));
      const lines = await Promise.all(racers.map((racer) => racer.firstLine()));
      expect(lines.filter((line) => line === "held")).toHaveLength(1);
      expect(lines.filter((line) => line.startsWith("locked "))).toHaveLength(2);
      await Promise.all(racers.map((racer) => racer.kill()));
    }
  },
);

test("attempts within one process exclude one another, whatever their number", async () => {
  const directory = await temporaryDirectory();
  for (let round = 0; round < sized(2, 10); round++) {
    const attempts = await Promise.allSettled([1, 2, 3, 4].map(() => lockDirectory(directory)));
    const held = attempts.filter((attempt) => attempt.status === "fulfilled");
    expect(held).toHaveLength(1);
    for (const { value } of held) await value.release();
  }
});

longTest("lockDirectory works where the path is too long for a socket", async () => {
  const directory = join(await temporaryDirectory(), "d".repeat(120));
  await mkdir(directory);
  const holder = startChild("lock-child.mjs", [directory]);
  expect(await holder.firstLine()).toBe("held");
  expect(await codeOf(lockDirectory(directory))).toBe("locked");
  await holder.kill();
  const lock = await lockDirectory(directory);
  expect(await codeOf(lockDirectory(directory))).toBe("locked");
  await lock.release();
  expect(await readdir(directory)).toEqual([]);
});

test("a holder removes what a process left that crashed before it published", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  await writeFile(join(directory, ".locking-1-0123456789abcdef"), "");
  const lock = await lockDirectory(directory);
  expect(await readdir(directory)).toHaveLength(1);
  await lock.release();
  expect(await readdir(directory)).toEqual([]);
});

test("a socket that answers, but not as a holder, is in the way only as long as it lives", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  // Whoever asks may hang up before it has read this.
  const server = createServer((socket) => socket.on("error", () => {}).end("trying"));
  await new Promise<void>((done) => {
    server.listen(join(directory, ".lock-77-0123456789abcdef"), done);
  });
  await expect(lockDirectory(directory)).rejects.toThrow(`${directory} is in use by process 77`);
  const attempt = lockDirectory(directory);
  server.close();
  await (await attempt).release();
});

test("a visitor that never hangs up does not keep a lock from being released", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  const lock = await lockDirectory(directory);
  const [name = ""] = await readdir(directory);
  // As a process that is stopped while it asks who has the lock.
  const visitor = connect({ path: join(directory, name), allowHalfOpen: true });
  onTestFinished(() => {
    visitor.destroy();
  });
  let greeting = "";
  visitor.on("data", (bytes) => (greeting += bytes.toString()));
  await until("the visitor was told", () => greeting === "held");
  let isReleased = false;
  const releasing = lock.release().then(() => (isReleased = true));
  await until("the lock is released", () => isReleased);
  await releasing;
});

test.each([".lock-77-0123456789abcdef", ".locking-77-0123456789abcdef"])(
  "an attempt that fails because of %s leaves no lock behind",
  async (name) => {
    needs("POSIX files");
    const directory = await temporaryDirectory();
    // Takes the place of a socket, and cannot be removed as one.
    await mkdir(join(directory, name));
    expect(await codeOf(lockDirectory(directory))).toBe("storage_failed");
    expect(await readdir(directory)).toEqual([name]);
    await rmdir(join(directory, name));
    const lock = await lockDirectory(directory);
    await lock.release();
  },
);

test("lockDirectory fails for a directory that is not there", async () => {
  expect(await codeOf(lockDirectory("/nonexistent/quorate"))).toBe("storage_failed");
});

test("lockDirectory needs no temporary directory, however long the path is", async () => {
  needs("Linux");
  const directory = join(await temporaryDirectory(), ...Array<string>(20).fill("d".repeat(150)));
  await mkdir(directory, { recursive: true });
  vi.stubEnv("TMPDIR", "/nowhere");
  onTestFinished(() => void vi.unstubAllEnvs());
  const lock = await lockDirectory(directory);
  expect(await findHolder(directory)).toEqual({ pid: process.pid });
  await lock.release();
  expect(await findHolder(directory)).toBe(undefined);
});

test("an attempt that nobody wants any more does not wait for others", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  // Whoever asks may hang up before it has read this.
  const server = createServer((socket) => socket.on("error", () => {}).end("trying"));
  onTestFinished(() => void server.close());
  await new Promise<void>((done) => {
    server.listen(join(directory, ".lock-77-0123456789abcdef"), done);
  });
  const wanted = new AbortController();
  const attempt = codeOf(lockDirectory(directory, wanted.signal));
  wanted.abort();
  expect(await attempt).toBe("aborted");
});
