// A wrapper with the type of `startReplica`, which tells a witness from a member by its options.
import assert from "node:assert/strict";
import { type AnyStartOptions, type InstanceStartOptions, startReplica } from "quorate";
import { freePorts } from "quorate/testing";

const started: string[] = [];

function startMember<Query, Answer>(
  options: AnyStartOptions<Query, Answer> | InstanceStartOptions<Query, Answer>,
) {
  started.push("a member");
  return startReplica(options);
}

const start: typeof startReplica = (options) => {
  if ("stateMachine" in options) return startMember(options);
  started.push(`witness ${options.id}`);
  return startReplica({ ...options, tickMs: 20 });
};

const [first, second] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
const group = { cluster: { 1: first, 2: second }, onError() {} };
const member = await start({
  ...group,
  id: 1,
  dataDir: "1",
  stateMachine: { apply: (entries) => entries.map(({ data }) => data), query() {} },
});
const witness = await start({ ...group, id: 2, dataDir: "2", witness: true });
assert.deepEqual(started, ["a member", "witness 2"]);
await Promise.all([member.close(), witness.close()]);
