import { once } from "node:events";
import net from "node:net";
import { messageOf } from "@quorate/core";
import type { Receiver } from "@quorate/runtime";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { parseAddress } from "../src/addresses/address.ts";
import { TcpEndpoint, type TcpEndpointOptions } from "../src/forming/endpoint.ts";
import type { RefusedConnection } from "../src/network/handshake.ts";
import type { PeerTlsOptions } from "../src/tls/peers.ts";
import { newSecret, tlsOfSecrets } from "../src/tls/secret.ts";
import { Authority } from "./certificates.ts";
import { withStoppedClock } from "./stopped-clock.ts";
import { deafReceiver } from "./tcp-nodes.ts";
import { until } from "./until.ts";

const [old, next] = [newSecret(), newSecret()];
const timeoutMs = 60_000;

/** An endpoint that returns questions as they are, and what it has heard. */
async function open(tls: PeerTlsOptions | undefined, chosen: Partial<TcpEndpointOptions> = {}) {
  const refusals: RefusedConnection[] = [];
  const endpoint = new TcpEndpoint({
    clusterId: "test",
    places: [{ host: "127.0.0.1", port: 0 }],
    advertise: undefined,
    discovery: { find: async () => [], close: () => {} },
    tls,
    connections: {},
    onRefused: (refusal) => refusals.push(refusal),
    ...chosen,
  });
  const opened = { endpoint, refusals, questionCount: 0, peerCount: 0 };
  onTestFinished(() => endpoint.close());
  await endpoint.open(async (question) => {
    opened.questionCount += 1;
    return question;
  });
  return opened;
}

type Opened = Awaited<ReturnType<typeof open>>;

/** What comes of a question: "answered", or the code of the error. */
function outcomeOf({ endpoint }: Opened, address: string): Promise<unknown> {
  return endpoint.ask(address, Uint8Array.of(7), timeoutMs).then(
    ([byte]) => byte === 7 && "answered",
    (error: unknown) => Reflect.get(Object(error), "code"),
  );
}

/** Lets `own`, as node `id` of two, connect to `other`. */
async function link(own: Opened, id: number, other: Opened): Promise<void> {
  const network = own.endpoint.network(id);
  const count = (): void => void own.peerCount++;
  const receiver: Receiver = {
    onConnected: count,
    onPeerSeen: count,
    onFrame: count,
    onDisconnected: () => {},
    onRemoved: () => {},
  };
  onTestFinished(() => network.close());
  network.setPeers([{ id: 3 - id, address: other.endpoint.address, incarnation: undefined }]);
  await network.open(receiver);
}

/** Whether two endpoints let each other in. It is all or nothing: either way, for questions and for peers. */
async function trust(
  ...credentials: [PeerTlsOptions | undefined, PeerTlsOptions | undefined]
): Promise<boolean> {
  const [a, b] = await Promise.all([open(credentials[0]), open(credentials[1])]);
  const outcomes = [await outcomeOf(a, b.endpoint.address), await outcomeOf(b, a.endpoint.address)];
  await Promise.all([link(a, 1, b), link(b, 2, a)]);
  if (outcomes.includes("answered")) {
    expect(outcomes).toEqual(["answered", "answered"]);
    await until("both are connected", () => a.peerCount > 0 && b.peerCount > 0);
    return true;
  }
  expect(outcomes).toEqual(["unauthenticated", "unauthenticated"]);
  const isRefused = ({ refusals }: Opened): boolean =>
    refusals.some(({ direction }) => direction === "outgoing");
  await until("both are refused", () => isRefused(a) && isRefused(b));
  expect([a.questionCount, b.questionCount, a.peerCount, b.peerCount]).toEqual([0, 0, 0, 0]);
  return false;
}

describe("an endpoint", () => {
  test.for([
    ["the same secret", [old], [old], true],
    ["the first step of a change", [old], [old, next], true],
    ["the second step", [old, next], [next, old], true],
    ["the third step", [next, old], [next], true],
    ["a step that was left out", [old, next], [next], false],
    ["another secret", [old], [next], false],
    ["no secret", [old], undefined, false],
  ] as const)("and another, with %s", async ([, ours, theirs, isTrusted]) => {
    expect(await trust(tlsOfSecrets(ours), theirs && tlsOfSecrets(theirs))).toBe(isTrusted);
  });

  longTest("with certificates lets in those that name any node of its cluster", async () => {
    const authority = await Authority.create();
    const { ca } = authority;
    const own = { ca, ...(await authority.node(7)) };
    const client = { ca, ...(await authority.issue("client")), verifyNode: false };
    const stranger = {
      ca,
      ...(await authority.node(1, { clusterId: "other" })),
      verifyNode: false,
    };
    expect(await trust(own, own)).toBe(true);
    expect(await trust(own, client)).toBe(false);
    expect(await trust(own, stranger)).toBe(false);
    expect(await trust(client, client)).toBe(true);
    await expect(open({ ...client, verifyNode: true })).rejects.toThrow(
      "must name quorate://test/1",
    );
  });

  test.for([
    [tlsOfSecrets(old), "unauthenticated"],
    [undefined, "malformed"],
  ] as const)("tells another program from none", async ([tls, code]) => {
    const server = net.createServer((socket) => {
      socket
        .on("error", () => {})
        .once("data", () => socket.end("HTTP/1.1 400 Bad Request\r\n\r\n"));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const address = `127.0.0.1:${String(Reflect.get(Object(server.address()), "port"))}`;
    const own = await open(tls);
    const outcome = await outcomeOf(own, address);
    await once(server.close(), "close");
    expect([outcome, await outcomeOf(own, address)]).toEqual([code, "unavailable"]);
  });

  test("keeps the call of a peer for the replica that it is about to have", async () => {
    const [member, joiner] = await Promise.all([open(undefined), open(undefined)]);
    // The member makes no second attempt, since no timer fires.
    await withStoppedClock(async () => {
      await link(member, 1, joiner);
      await outcomeOf(member, joiner.endpoint.address);
      const network = joiner.endpoint.network(2);
      onTestFinished(() => network.close());
      await network.open(deafReceiver);
      await until("the member is connected", () => member.peerCount > 0);
    });
    expect(joiner.refusals).toEqual([]);
  });

  test("listens at the first place that is free, and says what to do if none is", async () => {
    const taken = parseAddress((await open(undefined)).endpoint.address);
    const second = await open(undefined, { places: [taken, { ...taken, port: 0 }] });
    expect(parseAddress(second.endpoint.address).port).not.toBe(taken.port);
    await expect(open(undefined, { places: [taken] })).rejects.toThrow(
      /the port is in use\. .*QUORATE_LISTEN/,
    );
  });

  test("at all addresses takes its own from the first discovery that finds any", async () => {
    const answers = [[], ["127.0.0.9:1"], []];
    const { endpoint } = await open(tlsOfSecrets(old), {
      places: [{ host: "0.0.0.0", port: 0 }],
      discovery: { find: async () => answers.shift() ?? [], close: () => {} },
    });
    while (answers.length > 0) await endpoint.discover();
    expect(parseAddress(endpoint.address).host).toBe("127.0.0.1");
  });
});

describe("instances that do not trust each other both name the cause", () => {
  const dayMs = 86_400_000;

  /** What each is told when it asks the other. */
  function reasonsOf(a: Opened, b: Opened): Promise<string[]> {
    const ask = (from: Opened, to: Opened): Promise<string> =>
      from.endpoint.ask(to.endpoint.address, Uint8Array.of(7), timeoutMs).then(String, messageOf);
    return Promise.all([ask(a, b), ask(b, a)]);
  }

  const saying = (...texts: string[]): unknown[] =>
    texts.map((text): unknown => expect.stringContaining(text));

  test.for([
    ["has expired", -3],
    ["is not valid yet", 3],
  ] as const)("a certificate that %s", async ([problem, days]) => {
    const authority = await Authority.create();
    const { ca } = authority;
    const good = await open({ ca, ...(await authority.node(1)) });
    const time = Date.now() + days * dayMs;
    const validity = { notBefore: new Date(time - dayMs), notAfter: new Date(time + dayMs) };
    const certified = await authority.node(2, validity);
    // An instance starts only while its certificate is valid. OpenSSL goes by the real clock.
    const now = vi.spyOn(Date, "now").mockReturnValue(time);
    const opening = open({ ca, ...certified });
    now.mockRestore();
    expect(await reasonsOf(good, await opening)).toEqual(
      saying(`The called node's certificate ${problem}`, `The caller's certificate ${problem}`),
    );
  });

  test("another authority", async () => {
    const [ours, theirs] = [await Authority.create(), await Authority.create("other")];
    const a = await open({ ca: ours.ca, ...(await ours.node(1)) });
    const b = await open({ ca: theirs.ca + ours.ca, ...(await theirs.node(2)) });
    expect(await reasonsOf(a, b)).toEqual(
      saying(
        "The called node's certificate is from an authority that the caller does not trust",
        "The caller's certificate is from an authority that the called node does not trust",
      ),
    );
  });

  test("a certificate for another cluster", async () => {
    const authority = await Authority.create();
    const { ca } = authority;
    const a = await open({ ca, ...(await authority.node(1)) });
    const b = await open({
      ca,
      ...(await authority.node(2, { clusterId: "x" })),
      verifyNode: false,
    });
    expect(await reasonsOf(a, b)).toEqual(saying("names quorate://x/2", "names quorate://x/2"));
  });

  test("another secret, or no TLS", async () => {
    const own = await open(tlsOfSecrets(old));
    expect(await reasonsOf(own, await open(tlsOfSecrets(next)))).toEqual(
      saying("has another secret", "has another secret"),
    );
    expect(await reasonsOf(own, await open(undefined))).toEqual(
      saying("the other side does not seem to", "the caller does not use TLS"),
    );
  });
});
