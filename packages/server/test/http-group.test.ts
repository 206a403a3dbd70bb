import { ServerResponse } from "node:http";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { createHttpServer } from "../src/http/server.ts";
import { GroupOverview } from "../src/overview/overview.ts";
import { GroupViewer } from "./group-viewer.ts";
import { MemoryReplica } from "./memory-replica.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { served, shown } from "./served-store.ts";
import { until } from "../../node/test/until.ts";

longTest("a member with only the store's companion is unseen, and keeps working", async () => {
  const node = await shown({}, [2, 2]);
  const viewer = await GroupViewer.open(node);
  const { members } = await viewer.sees(
    "the refusal",
    (update) => update.members[1]?.silence?.reason.includes("another version") === true,
  );
  expect(members[1]?.silence?.kind).toBe("unseen");
  // This needs both members, and the questions of their stores about the format.
  expect((await node.ask("POST /v1/transaction", '{"then":[]}')).status).toBe(200);
});

test("a server refuses the promise of a replica", () => {
  const starting = Promise.resolve(new MemoryReplica());
  expect(() => createHttpServer(starting as never)).toThrow("a server needs a replica");
});

test("a server without an overview says what it lacks, and one that no replica has is refused", async () => {
  const answer = await (await served()).ask("GET /v1/group");
  expect(answer.status).toBe(501);
  expect(answer.text).toContain("the option overview");
  expect(() => createHttpServer(new MemoryReplica(), { overview: new GroupOverview() })).toThrow(
    "start the replica with the companion of the overview",
  );
});

test.each([{ viewerCountMax: 2 }, { connectionsPerClientMax: 16 }])(
  "with %j streams leave room for requests, and an EventSource is told to come back",
  async (limit) => {
    const node = await shown({ ...limit, requestCountMax: 1 });
    const viewers = [await GroupViewer.open(node), await GroupViewer.open(node)];
    expect((await node.ask("GET /v1/group")).json["code"]).toBe("busy");
    expect((await node.ask("PUT /v1/kv/a")).status).toBe(200);
    const told = await node.ask("GET /v1/group", undefined, { accept: "text/event-stream" });
    expect(told.text).toContain('event: end\nretry: 1000\ndata: {"code":"busy"');
    for (const { response } of viewers) response.destroy();
    await until("there is room", async () => (await node.ask("HEAD /v1/group")).status === 200);
    for (let count = 0; count < 3; count++) {
      expect(await node.ask("HEAD /v1/group")).toMatchObject({
        text: "",
        headers: { "content-type": "text/event-stream", "x-accel-buffering": "no" },
      });
    }
    expect((await node.ask("GET /v1/group?a=1")).status).toBe(400);
  },
);

test("a client that does not read gets no updates, and afterwards the events that it missed", async () => {
  const node = await shown();
  const [slow, quick] = [await GroupViewer.open(node), await GroupViewer.open(node)];
  await slow.seesMembers("1:present");
  let isFull = true;
  const needDrain = vi
    .spyOn(ServerResponse.prototype, "writableNeedDrain", "get")
    .mockImplementation(function (this: ServerResponse) {
      return isFull && this.socket?.remotePort === slow.response.socket.localPort;
    });
  onTestFinished(() => needDrain.mockRestore());
  const knows = (viewer: GroupViewer): boolean =>
    viewer.newsOf(1).events.some(({ kind }) => kind === "snapshot-taken");
  await node.ask("PUT /v1/kv/a");
  await node.ask("POST /v1/snapshot", "{}");
  await quick.sees("the snapshot", () => knows(quick));
  await node.ask("GET /healthz");
  expect(knows(slow)).toBe(false);
  isFull = false;
  await slow.sees("the snapshot", () => knows(slow));
});

test("a stream says whether its token may write, and ends with the token or the node", async () => {
  const files = await SecretFiles.create();
  const [reader, writer] = ["the-token-of-a-reader", "the-token-of-a-writer"];
  const tokenFile = await files.write("tokens", `${reader} read-only\n${writer}\n`);
  const node = await shown({ tokenFile, tokenCheckMs: 10 });
  expect((await node.ask("GET /v1/group")).status).toBe(401);
  const reads = await GroupViewer.open(node, { authorization: `Bearer ${reader}` });
  const writes = await GroupViewer.open(node, { authorization: `Bearer ${writer}` });
  expect((await reads.seesMembers("1:present")).mayWrite).toBe(false);
  expect((await writes.seesMembers("1:present")).mayWrite).toBe(true);
  await files.write("tokens", `${writer} read-only\n`);
  expect(await reads.ended).toContain("unknown token");
  await writes.sees("that it may only read", ({ mayWrite }) => !mayWrite);
  await node.server.drain(3_600_000);
  expect(await writes.ended).toContain("this node is stopping");
});
