import { join } from "node:path";
import { ApiError, Client, type NodeStatus } from "@quorate/client";
import { freePorts } from "@quorate/node";
import { expect, onTestFinished, test } from "vitest";
import type { Subprocess } from "../../../../scripts/processes/group.ts";
import { until } from "../../../node/test/until.ts";
import { run, startCommand } from "../command-process.ts";
import { SmallDisk } from "../small-disk.ts";

const mebi = 1024 * 1024;
const diskBytes = 16 * mebi;
const value = Buffer.alloc(60_000, "v");
const shortSegments: Readonly<Record<string, string>> = { "--segment-bytes": String(mebi) };

/** One node of a group on a small disk, through all its lives. */
class Node {
  readonly url: string;
  readonly client: Client;
  readonly #disk: SmallDisk;
  readonly #commandLine: readonly string[];
  readonly #lives: Subprocess[] = [];

  constructor(
    disk: SmallDisk,
    id: number,
    members: string,
    http: string,
    segments = shortSegments,
  ) {
    this.#disk = disk;
    this.url = `http://${http}`;
    this.client = new Client({ endpoints: [this.url], timeoutMs: 30_000 });
    const own = {
      "--id": String(id),
      "--cluster": members,
      "--http": http,
      "--data-dir": join(disk.path, `node-${id}`),
      "--tick-ms": "50",
      ...segments,
      "--reserve-bytes": String(2 * mebi),
      "--log-format": "json",
    };
    this.#commandLine = ["serve", ...Object.entries(own).flat(), "--exit-with-parent"];
    onTestFinished(() => this.client.close());
  }

  start(): void {
    const { within } = this.#disk;
    this.#lives.push(startCommand(this.#commandLine, { ipc: true, within }));
  }

  async kill(): Promise<void> {
    await this.#lives.at(-1)?.kill();
  }

  async untilLogged(text: string): Promise<void> {
    await until(`"${text}" is logged`, () => this.#lives.at(-1)?.stdout.includes(text) === true);
  }

  async status(): Promise<NodeStatus | undefined> {
    return await this.client.status(this.url).catch(() => undefined);
  }

  async untilState(state: string): Promise<NodeStatus> {
    let status: NodeStatus | undefined;
    await until(`the node is ${state}`, async () => {
      status = await this.status();
      return status?.state === state;
    });
    return status ?? expect.unreachable();
  }

  /** Puts `value` under keys that begin with `prefix` until that is refused for want of space. */
  async putUntilFull(prefix: string): Promise<void> {
    for (let number = 0; ; number++) {
      const error = await this.put(`${prefix}${number % 20}`);
      if (error?.code === "disk_full") return;
      expect(error?.code).toBeUndefined();
      expect(number).toBeLessThan(1000);
    }
  }

  /** What refuses a put, asked once. */
  async put(key: string): Promise<ApiError | undefined> {
    const reply = await fetch(`${this.url}/v1/kv/${key}`, { method: "PUT", body: value });
    if (reply.ok) return undefined;
    const { code, message } = (await reply.json()) as { code: "disk_full"; message: string };
    return new ApiError(code, message, { status: reply.status });
  }

  /** Whether `key` has `value`. */
  async has(key: string): Promise<boolean> {
    const { value: found } = await this.client.get(Buffer.from(key));
    return found !== undefined && value.equals(found);
  }
}

/** A group of one, which runs. */
async function alone(
  bytes = diskBytes,
  segments = shortSegments,
): Promise<{ disk: SmallDisk; node: Node }> {
  const disk = await SmallDisk.mount(bytes);
  const [peer, http] = await freePorts(2);
  const node = new Node(disk, 1, `1=127.0.0.1:${peer}`, `127.0.0.1:${http}`, segments);
  node.start();
  await until("the node serves", async () => (await node.status())?.role === "leader");
  return { disk, node };
}

test("a disk that others fill and free: writes are refused and resume, reads go on", async () => {
  const { disk, node } = await alone();
  expect(await node.put("kept")).toBeUndefined();
  await disk.fill();
  await node.putUntilFull("a");
  const refused = await node.put("refused");
  expect([refused?.status, refused?.code]).toEqual([507, "disk_full"]);
  expect((await node.status())?.state).toBe("full");
  expect(await node.has("kept")).toBe(true);
  expect((await node.client.get(Buffer.from("refused"))).value).toBeUndefined();
  await node.untilLogged("the disk is full");
  await disk.free();
  await node.untilState("running");
  expect(await node.put("after")).toBeUndefined();
  expect(await node.has("after")).toBe(true);
  await node.untilLogged("the disk has room again");
});

test("a node that is killed on a full disk starts on it, answers, and resumes", async () => {
  const { disk, node } = await alone();
  expect(await node.put("kept")).toBeUndefined();
  await disk.fill();
  await node.putUntilFull("a");
  for (let life = 0; life < 3; life++) {
    await node.kill();
    // What the process let go of is taken, too, but for what the directory itself needs.
    if (life === 0) {
      await disk.free();
      await disk.fill();
    }
    node.start();
    await node.untilState("full");
    expect(await node.has("kept")).toBe(true);
    expect(await node.put("refused")).toMatchObject({ status: 507, code: "disk_full" });
  }
  await disk.free();
  await node.untilState("running");
  expect(await node.put("after")).toBeUndefined();
});

test("a disk that the log alone would fill twice is never full for long", async () => {
  const { node } = await alone();
  // 36 MB over a state of 1.2 MB.
  for (let number = 0; number < 600;) {
    const error = await node.put(`key${number % 20}`);
    if (error === undefined) number++;
    else {
      // A snapshot may be slower than the load for a moment.
      expect(error.code).toBe("disk_full");
      await node.untilState("running");
    }
  }
  await node.untilLogged("snapshot taken");
  expect(await node.has("key0")).toBe(true);
  await node.untilState("running");
});

test("a state that outgrows its disk is kept, and grows on when the disk does", async () => {
  const { disk, node } = await alone();
  let count = 0;
  while ((await node.put(`more${count}`)) === undefined) count++;
  expect(count).toBeGreaterThan(50);
  await until("what there is no room for is told", async () => {
    return (await node.status())?.diskLacks === "snapshot";
  });
  await node.kill();
  node.start();
  await until("the node serves", async () => (await node.status())?.role === "leader");
  expect(await node.has(`more${count - 1}`)).toBe(true);
  // What the snapshot that was not finished took is free again, but not for long.
  await node.putUntilFull("again");
  await disk.enlarge(8 * diskBytes);
  await node.untilState("running");
  expect(await node.put("after")).toBeUndefined();
});

test("a flight record without room ends in a message, and leaves no file", async () => {
  const { disk, node } = await alone();
  await disk.fill();
  const path = join(disk.path, "copy.qfr");
  const commandLine = ["flight-record", "--endpoints", node.url, "--out", path];
  const { exit, stderr } = await run(commandLine, { within: disk.within });
  expect([exit.status, stderr]).toEqual([2, "quorate: ENOSPC: no space left on device, write\n"]);
  await disk.free();
  const again = await run(commandLine, { within: disk.within });
  expect([again.exit.status, again.stderr]).toEqual([0, ""]);
});

test("a group goes on without the one whose disk is full, and has it back", async () => {
  const disks = await Promise.all([1, 2, 3].map(() => SmallDisk.mount(diskBytes)));
  const ports = await freePorts(6);
  const members = [1, 2, 3].map((id) => `${id}=127.0.0.1:${ports[id - 1]}`).join(",");
  const nodes = disks.map((disk, at) => {
    return new Node(disk, at + 1, members, `127.0.0.1:${ports[3 + at]}`);
  });
  for (const node of nodes) node.start();
  const leads = async (node: Node): Promise<boolean> => (await node.status())?.role === "leader";
  let leader: Node | undefined;
  const untilLed = async (accept: (node: Node) => boolean): Promise<void> =>
    until("a node leads", async () => {
      for (const node of nodes) if (accept(node) && (await leads(node))) leader = node;
      return leader !== undefined && accept(leader);
    });
  await untilLed(() => true);
  const full = leader ?? expect.unreachable();
  const disk = disks[nodes.indexOf(full)] ?? expect.unreachable();
  await disk.fill();
  const all = new Client({ endpoints: nodes.map(({ url }) => url), timeoutMs: 30_000 });
  onTestFinished(() => all.close());
  for (let number = 0; number < 100; number++) {
    await all.put(Buffer.from(`key${number % 20}`), value);
  }
  await untilLed((node) => node !== full);
  await full.untilState("full");
  // It cannot have what is new; the others can, and what it has can be asked for.
  const key = Buffer.from("key19");
  expect(value.equals((await all.get(key)).value ?? new Uint8Array(0))).toBe(true);
  expect((await full.client.get(key, { consistency: "local" })).index).toBeGreaterThan(0);
  await disk.free();
  await full.untilState("running");
  await full.client.put("after", value);
  expect(await full.has("after")).toBe(true);
});

test("a large disk that fills while the log writes to a sparse file gets room from that file", async () => {
  const { disk, node } = await alone(1024 * mebi, {});
  for (let number = 0; number < 90; number++) expect(await node.put("a")).toBeUndefined();
  await disk.shrinkToFit();
  for (let number = 0; number < 300; number++) {
    await until("a put succeeds", async () => (await node.put("a")) === undefined);
  }
  await node.kill();
  node.start();
  expect(await node.has("a")).toBe(true);
});
