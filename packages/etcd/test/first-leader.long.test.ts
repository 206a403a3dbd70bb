import { join } from "node:path";
import { freePorts } from "@quorate/node";
import { expect, onTestFinished, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { type MemberStore, openStore } from "../../app/src/open-store.ts";
import { elect, steady } from "../../node/test/elections.ts";
import { Election } from "../src/proto/election_pb.ts";
import { Lock } from "../src/proto/lock_pb.ts";
import { KV, Lease, Maintenance } from "../src/proto/rpc_pb.ts";
import { createEtcdServer } from "../src/server.ts";
import { bytes, Connection } from "./client.ts";
import { keys, outcomeOf, pair } from "./shorthand.ts";
import { eventsOf, Watching } from "./watching.ts";

/** A group of two, of which nobody runs yet. */
async function newGroup() {
  const folder = testProcesses().directory();
  const cluster = new Map((await freePorts(2)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  return async (id: number): Promise<MemberStore> => {
    const store = await openStore({ id, cluster, dataDir: join(folder, String(id)), ...steady });
    onTestFinished(() => store.close());
    return store;
  };
}

/** A connection to a new server, which soon gives up waiting for its group. */
async function serve(store: MemberStore, electionMs: number): Promise<Connection> {
  const limits = { callTimeoutMs: 10, electionMs };
  const server = await createEtcdServer({ store, listen: "127.0.0.1:0", limits });
  onTestFinished(() => server.close());
  const connection = new Connection(server.urls[0] ?? "");
  onTestFinished(() => connection.close());
  return connection;
}

/** Which of `calls` have ended once the server has given up three writes, one after the other. */
async function endedOf(
  connection: Connection,
  calls: Record<string, Promise<unknown>>,
): Promise<string[]> {
  const ended: string[] = [];
  for (const [what, call] of Object.entries(calls)) {
    void outcomeOf(call).then(() => ended.push(what));
  }
  for (let round = 0; round < 3; round++) {
    expect(await outcomeOf(connection.client(KV).put(pair("k")))).toBe("14 request timed out");
  }
  return ended;
}

const needy = { hasleader: "true" };
const never = 3_600_000;

test("at a new member, calls that may last wait for the first leader, until their own deadline", async () => {
  const open = await newGroup();
  const store = await open(1);
  const connection = await serve(store, never);
  const watching = new Watching(connection);
  const created = watching.create(keys("k"));
  const renewals = connection.client(Lease).leaseKeepAlive();
  renewals.send({ ID: 1n });
  const name = bytes("n");
  const lasting = {
    created,
    renewal: renewals.next(),
    lock: connection.client(Lock).lock({ name, lease: 1n }),
    campaign: connection.client(Election).campaign({ name, lease: 1n }),
    observe: connection.client(Election).observe({ name }).next(),
    snapshot: connection.client(Maintenance).snapshot().next(),
  };
  expect(await endedOf(connection, lasting)).toEqual([]);
  const hasty = new Watching(connection, { "grpc-timeout": "30m" });
  expect(await outcomeOf(hasty.create(keys("k")))).toMatch(/^4 /);

  await elect([store.replica, (await open(2)).replica]);
  expect(await created).toMatchObject({ created: true, canceled: false, header: { revision: 1n } });
  await store.put("k", 1);
  expect(eventsOf(await watching.next())).toEqual(["k=1"]);
});

test("a call that requires a leader waits for the first one, but not long after a restart", async () => {
  const open = await newGroup();
  const first = await open(1);
  const [brisk, patient] = [await serve(first, 1), await serve(first, never)];
  const early = new Watching(brisk, needy).create(keys("k"));
  const created = new Watching(patient, needy).create(keys("k"));
  expect(await endedOf(brisk, { early, created })).toEqual([]);
  const hasty = patient.client(KV, { ...needy, "grpc-timeout": "10m" });
  expect(await outcomeOf(hasty.put(pair("k")))).toMatch(/^4 /);
  const second = await open(2);
  await elect([first.replica, second.replica]);
  expect(await created).toMatchObject({ created: true, canceled: false });
  await Promise.all([first.close(), second.close()]);

  const again = await open(1);
  expect(await outcomeOf(new Watching(await serve(again, 1), needy).create(keys("k")))).toBe(
    "14 no leader",
  );
  const connection = await serve(again, never);
  const resumed = new Watching(connection, needy).create(keys("k"));
  expect(await endedOf(connection, { resumed })).toEqual([]);
  await elect([again.replica, (await open(2)).replica]);
  expect(await resumed).toMatchObject({ created: true, canceled: false });
});
