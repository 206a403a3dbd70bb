// A backup target of the program's own, from which a second instance begins after the first has left.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { buffer } from "node:stream/consumers";
import {
  type BackupTarget,
  defaultStore,
  type FormingEvent,
  type FormingStatus,
  openStore,
} from "quorate";
import { freePorts } from "quorate/testing";

const files = new Map<string, Uint8Array>();
const backup: BackupTarget = {
  list: async () => Array.from(files, ([name, { length }]) => ({ name, bytes: length })),
  async read(name, offset, length) {
    const file = files.get(name);
    assert.ok(file, `${name} exists`);
    return file.slice(offset, offset + length);
  },
  async create(name, chunks, bytes) {
    const file = new Uint8Array(await buffer(chunks));
    assert.equal(file.length, bytes);
    if (files.has(name)) return false;
    files.set(name, file);
    return true;
  },
  remove: async (name) => void files.delete(name),
};

const sources: string[] = [];
function onForming(event: FormingEvent): void {
  if (event.kind === "founded") sources.push(event.backup?.name ?? "nothing");
  if (event.kind === "continued") sources.push(`${event.isProven} ${event.outOfTouchMs}`);
}

const patient = { timeoutMs: 600_000 };
const secret = randomBytes(32).toString("base64url");
const [one, two, unused] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
const first = await openStore({
  discover: () => [one, unused],
  ignore: [unused],
  listen: one,
  secret,
  dataDir: "first",
  expect: 1,
  thread: false,
  backup,
  backupIntervalMs: 3_600_000,
  leavesAtSignal: false,
  onForming,
  onError() {},
});
const before = await first.put("greeting", "hello", patient);
const forming: FormingStatus | undefined = first.replica.status().forming;
assert.ok(forming?.backup);
assert.equal(forming.backup.failure, undefined);
export const figures: (number | undefined)[] = [
  forming.continuesAfterMs,
  forming.backup.ageMs,
  forming.backup.index,
];
await first.close();

Object.assign(process.env, {
  QUORATE_DISCOVER: two,
  QUORATE_LISTEN: two,
  QUORATE_SECRET: secret,
  QUORATE_DATA_DIR: "second",
  QUORATE_THREAD: "true",
  QUORATE_LEAVES_AT_SIGNAL: "false",
});
const second = await defaultStore({ backup, backupIntervalMs: 60_000, onForming, onError() {} });
assert.equal((await second.get<string>("greeting", patient))?.value, "hello");
assert.ok((await second.put("greeting", "again", patient)).revision > before.revision);
assert.match(sources.join(), /^nothing,backup-[^,]+\.snap$/);
await second.close();
