// Pages outlive a deploy, and servers are upgraded one by one. So clients and handlers of two versions meet.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import * as quorate from "quorate";
import { connect } from "quorate/connect";
import { freePorts } from "quorate/testing";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { importRelease } from "../../../../scripts/processes/released.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { smallBuffers } from "../../../node/test/small-buffers.ts";
import { next, OutOfStock } from "./stock.ts";

const present = { ...quorate, connect };
const released = await importRelease<typeof present>("0.11.0");

test.for([
  ["a client of 0.11.0 works with this handler", released, present],
  ["this client works with a handler of 0.11.0", present, released],
] as const)("%s", async ([, ofClient, ofServer]) => {
  const stock = ofServer.replicated({
    initial: () => ({ apples: 100 }),
    commands: {
      take(state, count: number) {
        if (count > state.apples) throw new OutOfStock(state.apples);
        return (state.apples -= count);
      },
    },
    queries: {
      left: (state) => state.apples,
      secret: () => 1,
      text: (_, n: number) => "x".repeat(n),
    },
    schemas: { take: [z.int()], left: [], secret: [], text: [z.int()] },
    errors: { OutOfStock },
  });
  const [port] = await freePorts(1);
  const replica = await ofServer.startReplica({
    ...smallBuffers,
    id: 1,
    cluster: { 1: `127.0.0.1:${port}` },
    dataDir: await temporaryDirectory(),
    stateMachine: stock,
  });
  onTestFinished(() => replica.close());
  const handler = stock.handler(replica, { access: (_, { name }) => name !== "secret" && "ann" });
  const server = createServer((request, response) => void handler(request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const shop = ofClient.connect<typeof stock>(url, { errors: { OutOfStock }, timeoutMs: 60_000 });

  const left = shop.watch().left();
  expect([await shop.left(), await next(left)]).toEqual([100, 100]);
  const takeOnce = () => shop.with({ idempotencyKey: "k" }).take(1);
  expect([await takeOnce(), await takeOnce(), await next(left)]).toEqual([99, 99, 99]);
  const calls = Array.from({ length: 20 }, () => [shop.take(1), shop.left()] as const);
  await Promise.all(calls.flat());
  expect(new Set(await Promise.all(calls.map(([taken]) => taken))).size).toBe(20);
  await expect(shop.take(1000)).rejects.toEqual(new OutOfStock(79));
  await expect(shop.take(0.5)).rejects.toMatchObject({ code: "invalid_argument" });
  await expect(next(shop.watch().secret())).rejects.toMatchObject({ code: "permission_denied" });
  await expect(next(shop.watch().text(50 * 2 ** 20))).rejects.toMatchObject({ code: "too_large" });

  server.closeAllConnections();
  await shop.take(9);
  for await (const apples of left) if (apples === 70) break;
  expect(await shop.left()).toBe(70);
});
