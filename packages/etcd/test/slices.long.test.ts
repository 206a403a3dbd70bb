import { once } from "node:events";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { sampled } from "../../../scripts/suite/effort.ts";
import { framed } from "./client.ts";
import { openStage } from "./stub-server.ts";

/** About a hundred bytes, which become 30,000 fields that no request has. */
const costly = framed(gzipSync(Buffer.alloc(60_000, Buffer.of(0x78, 0))), true);
const requestCount = 24;

const methods = [
  ["KV/Range", requestCount],
  ["Watch/Watch", 1],
] as const;

test.each(sampled(methods, 1))(
  "costly requests for %s that come at once are read over many turns",
  async (path, callCount) => {
    let turn = 0;
    let ticker = setImmediate(function tick() {
      turn += 1;
      ticker = setImmediate(tick);
    });
    onTestFinished(() => clearImmediate(ticker));
    const turns: number[] = [];
    const { connect, calls } = await openStage({
      range: async () => ({ count: BigInt(turns.push(turn)) }),
      async watch(requests) {
        for await (const _ of requests) turns.push(turn);
      },
    });
    const { session } = connect();
    await once(session, "remoteSettings");
    const body = Buffer.alloc((costly.length * requestCount) / callCount, costly);
    const streams = Array.from({ length: callCount }, () =>
      session.request({
        ":method": "POST",
        ":path": `/etcdserverpb.${path}`,
        "content-type": "application/grpc",
        "grpc-encoding": "gzip",
      }),
    );
    await Promise.all(streams.map((stream) => once(stream.end(body).resume(), "end")));
    expect([turns.length, calls.count, calls.bufferedBytes]).toEqual([requestCount, 0, 0]);
    expect(new Set(turns).size).toBeGreaterThan(3);
  },
);
