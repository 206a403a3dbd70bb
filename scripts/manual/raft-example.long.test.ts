// Runs examples/raft as real processes, whose messages pass through relays that can lose them.
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type Message, SeededRandom } from "quorate/core";
import { checkHistoryText, describeReport } from "quorate/sim";
import { freePorts } from "quorate/testing";
import { decodeMessage } from "quorate/wire";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import { until } from "../../packages/node/test/until.ts";
import { fetchFresh, isRefused } from "../processes/fetch.ts";
import type { Subprocess } from "../processes/group.ts";
import { testProcesses } from "../processes/of-test.ts";
import { root } from "../tree.ts";

const example = join(root, "examples/raft");
const ids = [1, 2, 3];
const methods = { get: "GET", put: "PUT", append: "POST" };

/** The three nodes, and the history of the calls that were made to them. */
class Service {
  isLost: (message: Message) => boolean = () => false;
  /** The node that has last acknowledged a write, and the number of such writes. */
  leader = 1;
  writeCount = 0;
  readonly nodes = new Map<number, Subprocess>();
  readonly #processes = testProcesses();
  readonly data = this.#processes.directory();
  readonly #history: object[] = [{ history: 1, model: "kv" }];
  /** The ports of the nodes, and then those of their relays. */
  #ports: number[] = [];

  static async start(): Promise<Service> {
    const service = new Service();
    service.#ports = await freePorts(6);
    await Promise.all(ids.map((id) => service.#relay(id)));
    await service.restart(...ids);
    await service.write("first");
    return service;
  }

  get follower(): number {
    return (this.leader % 3) + 1;
  }

  /** Kills nodes at the same moment, and starts them again. */
  async restart(...chosen: number[]): Promise<void> {
    await Promise.all(chosen.map(async (id) => this.nodes.get(id)?.kill()));
    await Promise.all(chosen.map((id) => this.launch(id).printed(/listens/)));
  }

  launch(id: number, voters = ids): Subprocess {
    const cluster = voters.map((each) => this.#address(each === id ? each : each + 3)).join();
    const flags = [
      `--id=${id}`,
      `--cluster=${cluster}`,
      `--data=${this.data}`,
      "--snapshot-every=10",
    ];
    const node = this.#processes.node([join(example, "server.ts"), ...flags]);
    this.nodes.set(id, node);
    return node;
  }

  /** Makes and records a call. Resolves with whether it has succeeded. */
  async call(id: number, op: keyof typeof methods, key: string): Promise<boolean> {
    const client = this.#history.length;
    const body = op === "get" ? null : `${client};`;
    this.#history.push({ client, type: "invoke", op, key, value: body });
    const [status, text] = await fetchFresh(`http://${this.#address(id)}/${key}`, {
      method: methods[op],
      body,
      redirect: "manual",
    })
      .then(async (response) => [response.status, await response.text()] as const)
      .catch((error: unknown) => [isRefused(error) ? 503 : 504, ""] as const);
    const type = { 200: "ok", 404: "ok", 307: "fail", 503: "fail", 504: "info" }[status];
    this.#history.push({ client, type, value: status === 200 ? text.trimEnd() : null });
    if (type === "ok" && op !== "get") [this.leader, this.writeCount] = [id, this.writeCount + 1];
    return type === "ok";
  }

  async write(key: string, among = ids): Promise<void> {
    let turn = Math.max(0, among.indexOf(this.leader));
    await until("a write succeeds", () =>
      this.call(among[turn++ % among.length] ?? 1, "append", key),
    );
  }

  /** Reads `keys` from every node, and checks the whole history. */
  async check(...keys: string[]): Promise<void> {
    for (const id of ids) {
      for (const key of keys) await until(`node ${id} reads`, () => this.call(id, "get", key));
    }
    const report = checkHistoryText(this.#history.map((event) => JSON.stringify(event)).join("\n"));
    expect(report.verdict === "ok" ? "ok" : describeReport(report)).toBe("ok");
    expect(this.#processes.log).not.toMatch(/Error|refused/);
  }

  #address(place: number): string {
    return `127.0.0.1:${this.#ports[place - 1]}`;
  }

  async #relay(id: number): Promise<void> {
    const server = new WebSocketServer({ host: "127.0.0.1", port: this.#ports[id + 2] });
    onTestFinished(() => server.close());
    server.on("connection", (from) => {
      const to = new WebSocket(`ws://${this.#address(id)}`);
      const end = (): void => [from, to].forEach((socket) => socket.terminate());
      for (const socket of [from, to]) socket.on("error", end).on("close", end);
      from.on("message", (bytes: Buffer) => {
        if (to.readyState === WebSocket.OPEN && !this.isLost(decodeMessage(bytes))) to.send(bytes);
      });
    });
    await once(server, "listening");
  }
}

function isolating(id: number): (message: Message) => boolean {
  return ({ from, to }) => from === id || to === id;
}

function without(id: number): number[] {
  return ids.filter((each) => each !== id);
}

test("the history is linearizable while nodes are killed or cut off, and messages are lost", async () => {
  const service = await Service.start();
  const random = new SeededRandom(1);
  const isUnlucky = (): boolean => random.uint32() % 10 === 0;
  const keys = new Set<string>();
  const ending = new AbortController();
  onTestFinished(() => ending.abort());
  let callCount = 0;
  const clients = [...ids, ...ids].map(async (id) => {
    while (!ending.signal.aborted) {
      // The checker's work grows steeply with the writes to a key whose outcome is unknown.
      const key = `key-${Math.floor(callCount++ / 100)}-${random.uint32() % 2}`;
      keys.add(key);
      const op = random.uint32() % 2 === 0 ? "get" : isUnlucky() ? "put" : "append";
      if (!(await service.call(id, op, key))) await delay(50);
    }
  });
  const faults = [
    () => service.restart(service.leader),
    () => (service.isLost = isolating(service.leader)),
    () => (service.isLost = isUnlucky),
    () => service.restart(service.follower),
    () => service.restart(...ids),
  ];
  for (const fault of faults) {
    await fault();
    const count = service.writeCount + 30;
    await until("writes go on", () => service.writeCount >= count);
  }
  ending.abort();
  await Promise.all(clients);
  service.isLost = () => false;
  await service.check(...keys);
});

test("a follower gets a lost snapshot again, and restarts from it", async () => {
  const service = await Service.start();
  const { follower } = service;
  service.isLost = isolating(follower);
  for (let count = 0; count < 35; count++) await service.write("key", without(follower));
  let snapshotCount = 0;
  service.isLost = ({ kind, to }) =>
    kind === "install-snapshot" && to === follower && ++snapshotCount === 1;
  await service.check("key");
  expect(snapshotCount).toBeGreaterThan(1);
  await service.restart(follower);
  await service.check("key");
});

test("a deposed leader neither acknowledges its replaced entries, nor reads its stale state", async () => {
  const service = await Service.start();
  const { leader } = service;
  service.isLost = isolating(leader);
  const writes = Array.from({ length: 5 }, () => service.call(leader, "append", "key"));
  await service.write("key", without(leader));
  expect(await service.call(leader, "get", "key")).toBe(false);
  service.isLost = () => false;
  await Promise.all(writes);
  await service.check("key");
  await service.restart(leader);
  await service.check("key");
});

test("a node refuses to run twice, or with other voters than before", async () => {
  const service = await Service.start();
  const first = service.nodes.get(1);
  const second = service.launch(1);
  expect((await second.exited).status).toBe(1);
  expect(second.stderr).toContain("database is locked");
  await first?.kill();
  const alone = service.launch(1, [1]);
  await until("the node starts or ends", () => alone.stdout !== "" || !alone.isRunning);
  await alone.kill();
  expect(alone.stderr).toContain("the data belongs to node 1 of the nodes 1, 2, 3");
});

test("one command starts three nodes that redirect to their leader, restarts one, and ends all", async () => {
  const processes = testProcesses();
  const cluster = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const starter = processes.node([join(example, "start.ts"), `--cluster=${cluster.join()}`], {
    cwd: processes.directory(),
  });
  onTestFinished(async () => void (await starter.stop("SIGTERM")));
  await starter.printed(/Node 1 is process \d+,/);
  process.kill(Number(/Node 1 is process (\d+)/.exec(starter.stdout)?.[1]), "SIGKILL");
  await starter.printed(/(?:listens.*){4}/s);
  for (const address of cluster) {
    await until("a node takes a write", async () => {
      const response = await fetchFresh(`http://${address}/greeting`, {
        method: "PUT",
        body: "hello",
      });
      return (await response.text()) === "hello\n";
    });
  }
  // The nodes share the output of the command, so this also waits for them.
  expect((await starter.stop("SIGTERM")).status).toBe(0);
});
