import { ManualClock } from "@quorate/runtime/testing";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { discoveryOf } from "../src/forming/discovery.ts";
import { NameServer } from "../../../scripts/processes/name-server.ts";

let names: NameServer;
beforeEach(async () => void (names = await NameServer.start()));
afterEach(() => names.close());

describe("discovery", () => {
  test("finds all addresses of a name, as they are now", async () => {
    const discovery = discoveryOf(`dns://${names.address}/peers.test:7005`);
    names.records.set("peers.test", ["127.0.0.2", "::1", "127.0.0.3"]);
    expect(await discovery.find()).toEqual(["127.0.0.2:7005", "127.0.0.3:7005", "[::1]:7005"]);
    names.records.set("peers.test", ["127.0.0.4"]);
    expect(await discovery.find()).toEqual(["127.0.0.4:7005"]);
  });

  test("finds the targets of SRV records that have an address", async () => {
    const targets = ["a", "gone", "b"].map((name, at) => ({ host: `${name}.test`, port: 1 + at }));
    names.records.set("_raft._tcp.test", targets);
    names.records.set("a.test", ["127.0.0.2"]).set("b.test", ["::1"]);
    const found = await discoveryOf(`srv://${names.address}/_raft._tcp.test`).find();
    expect(found.toSorted()).toEqual(["127.0.0.2:1", "[::1]:3"]);
  });

  test("finds what the rest of a list gives if one name is unknown", async () => {
    const list = [`dns://${names.address}/gone.test:1, 127.0.0.1:2`, "[::1]:3 127.0.0.1:2"];
    expect(await discoveryOf(list).find()).toEqual(["127.0.0.1:2", "[::1]:3"]);
  });

  test("resolves the names that a function returns", async () => {
    expect(await discoveryOf(async () => ["localhost:4"]).find()).toContain("127.0.0.1:4");
  });

  test("tells an unknown name from a server that fails", async () => {
    const discovery = discoveryOf(`dns://${names.address}/peers.test:1`);
    await expect(discovery.find()).rejects.toThrow(
      /peers.test:1 has no address in DNS.* Check the name/,
    );
    names.mood = "fails";
    await expect(discovery.find()).rejects.toThrow(/cannot be looked up: .*ESERVFAIL/);
  });

  test.for([
    [() => Promise.reject(new Error("no access")), /function discover .* no access/],
    [() => JSON.parse('"a:1"'), /it returned "a:1", not a list/],
    [() => ["a"], /"a" is not an address/],
  ] as const)("says what is wrong with a function: %s", async ([discover, message]) => {
    await expect(discoveryOf(discover).find()).rejects.toThrow(message);
  });

  test("gives up its questions when it is closed", async () => {
    names.mood = "silent";
    const discovery = discoveryOf(`srv://${names.address}/_raft._tcp.test`);
    const finding = discovery.find();
    discovery.close();
    await expect(finding).rejects.toThrow(/ECANCELLED/);
  });

  test.for(["", "peers", "peers:0", "http://peers:1", "dns://peers/a:1", "srv:", "local,a:1"])(
    "refuses %j",
    (text) => expect(() => discoveryOf(text)).toThrow(/discover must be NAME:PORT/),
  );

  test.for([
    ["srv:7001", 7001],
    ["srv:1st.test", undefined],
    ["a:1,b:1", 1],
    ["a:1,b:2", undefined],
  ] as const)("knows from %s that the port of all is %s", ([text, port]) => {
    expect(discoveryOf(text).port).toBe(port);
  });

  test.for([
    ["shop.test:1", ["shop.test"]],
    ["dns://127.0.0.1:53/Shop.test.:1", ["shop.test"]],
    ["srv:_raft._tcp.shop.test", ["shop.test"]],
    ["old.test:1,new.test:1,old.test:2", ["new.test", "old.test"]],
    ["127.0.0.2:1,shop.test:1", ["shop.test"]],
    ["127.0.0.2:1,[::1]:1,localhost:1", []],
  ] as const)("knows the service at %s by the names %j", ([text, expected]) => {
    expect(discoveryOf(text)).toMatchObject({ names: expected, isDynamic: expected.length > 0 });
  });

  test("takes a function for no name, though it may find new instances", () => {
    expect(discoveryOf(() => ["shop.test:1"])).toMatchObject({ names: [], isDynamic: true });
  });

  test("expects an instance only at an address that a name has given among several", async () => {
    names.records.set("peers.test", ["127.0.0.2", "127.0.0.3"]);
    names.records.set("machine.test", ["127.0.0.4", "::1"]);
    const sources = ["peers", "machine"].map((name) => `dns://${names.address}/${name}.test:1`);
    const discovery = discoveryOf([...sources, "127.0.0.5:1"]);
    const found = await discovery.find();
    expect(found).toHaveLength(5);
    expect(found.filter((one) => discovery.isExpected(one))).toEqual([
      "127.0.0.2:1",
      "127.0.0.3:1",
    ]);
  });

  test("expects no instance at the addresses that a function returns", async () => {
    const discovery = discoveryOf(() => ["127.0.0.2:1", "127.0.0.3:1"]);
    expect((await discovery.find()).map((one) => discovery.isExpected(one))).toEqual([
      false,
      false,
    ]);
  });

  test.for([
    { ignore: "127.0.0.2:1, [::1]:1,127.0.0.3:2" },
    { ignore: ["127.0.0.2:1", "[::1]:1"] },
    { ignore: ["127.0.0.2:1", "[0:0:0:0:0:0:0:0001]:1"] },
  ])("leaves out the addresses $ignore if it is told to", async ({ ignore }) => {
    names.records.set("peers.test", ["127.0.0.2", "127.0.0.3", "::1"]);
    const discovery = discoveryOf(`dns://${names.address}/peers.test:1`, ignore);
    expect(await discovery.find()).toEqual(["127.0.0.3:1"]);
  });

  test.for(['"127.0.0.2"', '"peers.test:1"', '"127.0.0.2:0"', "[7001]", "null"])(
    "refuses to ignore %s",
    (json) => {
      expect(() => discoveryOf("a:1", JSON.parse(json) as string)).toThrow(
        /invalid_options: ignore must list IP addresses with their ports/,
      );
    },
  );

  test("does not repeat a secret that is in the wrong variable", () => {
    expect(() => discoveryOf("0123456789abcdef".repeat(4))).toThrow(/got a long word$/);
  });
});

test("a function that has hung for 30 s is called again", async () => {
  const clock = new ManualClock();
  const answers = [new Promise<string[]>(() => {}), ["127.0.0.1:7001"]];
  const discovery = discoveryOf(() => answers.shift() ?? [], [], clock);
  const hanging = discovery.find();
  clock.advance(30_000);
  await expect(hanging).rejects.toThrow("no answer within 30 s");
  expect(await discovery.find()).toEqual(["127.0.0.1:7001"]);
});
