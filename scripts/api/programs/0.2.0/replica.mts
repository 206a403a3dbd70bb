// Typed state, and a wrapper of a replica that takes strings too.
import assert from "node:assert/strict";
import { type Replica, replicated, startReplica } from "quorate";
import { freePorts } from "quorate/testing";

const stock = replicated({
  initial: () => ({ items: new Map<string, number>() }),
  commands: { add: ({ items }, item: string, n: number) => void items.set(item, n) },
  queries: { left: ({ items }, item: string) => items.get(item) ?? 0 },
});
const [first, second] = (await freePorts(2)).map((port) => ({ 1: `127.0.0.1:${port}` }));
const options = { id: 1, segmentBytes: 65_536, reserveBytes: 0, callTimeoutMs: 600_000 };
const typed = await startReplica({ ...options, cluster: first, dataDir: "a", stateMachine: stock });
const calls = stock.on(typed, { timeoutMs: 600_000 });
await calls.add("apple", 2);
const left: number = await calls.left("apple");
assert.equal(left, 2);
await typed.close();

const echo: Replica<void, void> = await startReplica({
  ...options,
  cluster: second,
  dataDir: "b",
  stateMachine: { apply: (entries) => entries.map(({ data }) => data), query() {} },
});
const loud: Pick<Replica<void, void>, "propose"> = {
  propose: (command, callOptions) =>
    echo.propose(typeof command === "string" ? command.toUpperCase() : command, callOptions),
};
assert.equal(Buffer.from((await loud.propose("hello")).result).toString(), "HELLO");
await echo.close();

export function refused(replica: Replica<void, void>): void {
  // @ts-expect-error A command is bytes or a string.
  void replica.propose(42);
}
