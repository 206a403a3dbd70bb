// The live queries of a client, over real HTTP. The tests beside the client's code script its server instead.
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import express, { type RequestHandler } from "express";
import { expect, onTestFinished, test } from "vitest";
import { connect, liveQuery, liveStatus, type Subscribable } from "../../../client/src/connect.ts";
import { until } from "../../../node/test/until.ts";
import { testGroup } from "../../src/test-group/test-group.ts";
import { next, OutOfStock, stock } from "./stock.ts";

type Access = Parameters<typeof stock.handler>[1]["access"];

async function served(middleware: RequestHandler[] = [], access: Access = (_) => "ann") {
  const group = await testGroup({ stateMachine: stock, onError() {} });
  const handler = stock.handler(group.replicas[0], { access, onError() {} });
  const server = createServer(express().use("/stock", ...middleware, handler));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.close().closeAllConnections();
    return group.close();
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/stock`;
  const options = { token: "first", errors: { OutOfStock }, timeoutMs: 60_000 };
  return { server, shop: connect<typeof stock>(url, options) };
}

/** Subscribes until the test ends. */
function followed<Store extends Subscribable<unknown>>(store: Store): Store {
  onTestFinished(store.subscribe(() => {}));
  return store;
}

test("a snapshot follows the answers and errors of its query, and is stable in between", async () => {
  const { shop } = await served();
  const plenty = liveQuery(shop, "plenty", "apple");
  expect(plenty.getSnapshot()).toEqual({ data: undefined, error: undefined, isCurrent: false });
  const { getSnapshot } = followed(plenty);
  const left = followed(liveQuery(shop, "left", "apple"));
  await until("there is an answer", () => getSnapshot().isCurrent);
  const first = getSnapshot();
  expect(first).toEqual({ data: true, error: undefined, isCurrent: true });
  await shop.note("another change");
  expect(getSnapshot()).toBe(first);
  await shop.take("apple", 1);
  await until("the query throws", () => getSnapshot().error instanceof OutOfStock);
  expect(getSnapshot()).toMatchObject({ data: undefined, isCurrent: true });
  await until("the other query goes on", () => left.getSnapshot().data === 999);
  expect(liveQuery(shop, "left", "apple").key).toBe(left.key);
  expect(liveQuery(shop, "left", "pear").key).not.toBe(left.key);
  expect(() => liveStatus({ watch() {} })).toThrow("a result of connect");
});

test.for(["middleware", "access"])("a token that expires in %s ends a live query", async (by) => {
  let token = "first";
  const isValid = ({ headers }: IncomingMessage) => headers.authorization === `Bearer ${token}`;
  const guard: RequestHandler = (request, response, go) =>
    isValid(request) ? go() : void response.status(401).json({ message: "expired" });
  const { server, shop } = await served(
    by === "middleware" ? [guard] : [],
    (request: IncomingMessage) => {
      if (isValid(request)) return "ann";
      throw new Error("the token has expired");
    },
  );
  const [loop, left] = [shop.watch().left("apple"), followed(liveQuery(shop, "left", "apple"))];
  expect(await next(loop)).toBe(1000);
  await until("there is an answer", () => left.getSnapshot().isCurrent);
  token = "second";
  server.closeAllConnections();
  const words = by === "middleware" ? "status 401" : "see its log";
  await expect(next(loop)).rejects.toThrow(words);
  await until("the snapshot has the error", () => left.getSnapshot().error !== undefined);
  expect(left.getSnapshot()).toMatchObject({ data: 1000, isCurrent: false });
  expect(liveStatus(shop).getSnapshot()).toEqual({ isCurrent: false });
});

test("behind a body parser, queries that pass alone pass together, and one that does not ends alone", async () => {
  const { shop } = await served([express.json()]);
  const follow = (item: string) => followed(liveQuery(shop, "left", item));
  const long = Array.from({ length: 100 }, (_, at) => follow(`${at}`.padEnd(2000)));
  const [tooLong, apple] = [follow("x".repeat(80_000)), follow("apple")];
  await until("all have an answer", () =>
    [...long, apple].every((each) => each.getSnapshot().isCurrent),
  );
  await until("the longest has ended", () => tooLong.getSnapshot().error !== undefined);
  expect(tooLong.getSnapshot().error).toMatchObject({ code: "too_large" });
  await shop.take("apple", 1);
  await until("the others go on", () => apple.getSnapshot().data === 999);
});

test("a live query ends if other software answers in place of the handler", async () => {
  const { shop } = await served([(_, response) => void response.send("<html>")]);
  await expect(next(shop.watch().left("apple"))).rejects.toThrow("check the URL");
});
