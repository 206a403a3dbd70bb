import { connect } from "node:net";
import { buffer } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { startProgram } from "../../node/test/processes.ts";
import { preface, Reason, words } from "../src/http2/protocol.ts";
import { KV } from "../src/proto/rpc_pb.ts";
import { bytes, Connection, framed } from "./client.ts";
import { cancel, frame, requestWith, streamsOf } from "./frames.ts";

const program = `
  import { openStore } from "quorate";
  import { createEtcdServer } from "quorate/etcd";
  const store = await openStore({ inMemory: true });
  const etcd = await createEtcdServer({ store, listen: "127.0.0.1:0" });
  await etcd.ready;
  console.log(etcd.urls[0]);
`;

const callOf = (path: string): Buffer =>
  requestWith({ ":path": path, "content-type": "application/grpc" });
const [range, watch] = [callOf("/etcdserverpb.KV/Range"), callOf("/etcdserverpb.Watch/Watch")];
const page = requestWith({ ":method": "GET", ":path": "/health" });
const widest = words(2 ** 31 - 1);
const key = framed(Buffer.of(10, 1, 107));

const opening = Buffer.concat([preface, frame("settings", 0, 0), frame("headers", 4, 1, watch)]);

/** What is sent beside a watch that stays open, for each of many ids, and the server's last words. */
const floods: readonly (readonly [framesOf: (id: number) => Buffer[], reason: string])[] = [
  [
    (id) => [frame("headers", 4, id, range), frame("data", 1, id, key), cancel(id)],
    "too many streams are reset",
  ],
  [(id) => [frame("headers", 5, id, page), cancel(id)], "too many streams are reset"],
  [
    (id) => [frame("headers", 4, id, watch), frame("windowUpdate", 0, id, widest)],
    "too many streams are reset",
  ],
  [() => [frame("data", 0, 1)], "too many frames carry nothing"],
  [
    (id) => [frame(id === 3 ? "headers" : "continuation", 0, 3)],
    "the headers come in too many frames",
  ],
];

/** Sends pings, and reads nothing, until the connection is cut. */
async function pingUnread(port: number): Promise<void> {
  const socket = connect(port, "127.0.0.1").on("error", () => {});
  onTestFinished(() => void socket.destroy());
  const pings = Buffer.alloc(17 * 10_000, frame("ping", 0, 0, words(0, 0)));
  socket.write(opening);
  while (!socket.destroyed) await new Promise((resolve) => socket.write(pings, resolve));
}

test("a server with 64 MiB of heap cuts off floods, and serves others meanwhile", async () => {
  const server = startProgram(
    program,
    [],
    ["--max-old-space-size=64", "--input-type=module", "-e"],
  );
  const url = await server.firstLine();
  const port = Number(new URL(url).port);
  const honest = new Connection(url);
  onTestFinished(() => honest.close());
  const put = () => honest.client(KV).put({ key: bytes("k") });
  for (const [framesOf, reason] of floods) {
    const sent = Buffer.concat([opening, streamsOf(3, 110_000, framesOf)]);
    const socket = connect(port, "127.0.0.1");
    socket.write(sent);
    const [heard] = await Promise.all([buffer(socket), put()]);
    expect(heard.subarray(-reason.length - 4)).toEqual(
      Buffer.concat([words(Reason.calm), Buffer.from(reason)]),
    );
  }
  await pingUnread(port);
  await put();
  expect(server.output).toBe(`${url}\n`);
});
