// Instances that form a group by themselves, from options and from the variables.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import {
  defaultStore,
  type FormingEvent,
  type FormingStatus,
  type InstanceStoreOptions,
  openStore,
} from "quorate";
import { freePorts } from "quorate/testing";

const patient = { timeoutMs: 600_000 };
const secret = randomBytes(32).toString("base64url");
const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
const events: FormingEvent["kind"][] = [];
const origins: string[] = [];
const options: InstanceStoreOptions = {
  discover: () => [addresses[0]],
  listen: addresses[0],
  secret,
  dataDir: "first",
  expect: 1,
  zone: "west",
  onLoss: "stop",
  leavesAtSignal: false,
  mayFound: async (origin) => origins.push(origin) > 0,
  onForming: ({ kind }) => void events.push(kind),
  onError() {},
};
const first = await openStore(options);
await first.put("greeting", "hello", patient);
assert.equal(events[0], "founded");
assert.equal(origins.length, 1);

Object.assign(process.env, {
  QUORATE_DISCOVER: addresses.join(),
  QUORATE_LISTEN: addresses[1],
  QUORATE_SECRET: secret,
  QUORATE_DATA_DIR: "second",
  QUORATE_ZONE: "east",
  QUORATE_MAY_FOUND: "0",
  QUORATE_LEAVES_AT_SIGNAL: "0",
});
const second = await defaultStore({ onError() {} });
assert.equal((await second.get<string>("greeting", patient))?.value, "hello");
const forming: FormingStatus | undefined = first.replica.status().forming;
assert.deepEqual([forming?.phase, forming?.eventCounts.founded], ["joined", 1]);

await second.close();
assert.equal(await first.increment("deploys", 1, patient), 1);
await first.close();
