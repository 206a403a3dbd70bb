import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { freePorts } from "../src/addresses/free-ports.ts";
import type { RefusedConnection } from "../src/network/handshake.ts";
import { awaitInvitation } from "../src/network/invitation.ts";
import { TcpNetwork } from "../src/network/tcp.ts";
import { whyNotAllowed } from "../src/tls/peer-certificate.ts";
import type { PeerTlsOptions } from "../src/tls/peers.ts";
import { Authority } from "./certificates.ts";

const timeoutMs = 30_000;

async function freeAddress(): Promise<string> {
  return `127.0.0.1:${(await freePorts(1)).join("")}`;
}

/** A node that expects node `id` at `address`. */
async function call(id: number, address: string, tls?: PeerTlsOptions): Promise<void> {
  const peers = new Map([[id, address]]);
  const network = new TcpNetwork({ id: 1, clusterId: "test", listen: "127.0.0.1:0", peers, tls });
  onTestFinished(() => network.close());
  const ignore = (): void => {};
  const receiver = { onFrame: ignore, onConnected: ignore, onDisconnected: ignore };
  await network.open({ ...receiver, onRemoved: ignore, onPeerSeen: ignore });
}

test("awaitInvitation passes over garbage, says whom the group wants, and releases the port", async () => {
  const listen = await freeAddress();
  const invited = awaitInvitation({ listen, timeoutMs });
  await expect(awaitInvitation({ listen, timeoutMs })).rejects.toThrow("the port is in use");
  const stranger = connect(Number(listen.split(":")[1]), "127.0.0.1").on("error", () => {});
  await once(stranger.end("GET /members HTTP/1.1\r\n\r\n").resume(), "close");
  await call(2 ** 53 - 1, listen);
  expect(await invited).toEqual({ id: 2 ** 53 - 1, clusterId: "test" });
  expect(await awaitInvitation({ listen, timeoutMs })).toMatchObject({ clusterId: "test" });
});

test("awaitInvitation gives up at its deadline, or when it is aborted", async () => {
  const listen = await freeAddress();
  await expect(awaitInvitation({ listen, timeoutMs: 1 })).rejects.toThrow("no member");
  const aborted = awaitInvitation({ listen, timeoutMs, signal: AbortSignal.abort() });
  await expect(aborted).rejects.toMatchObject({ code: "aborted" });
});

test("awaitInvitation believes only a caller with an allowed certificate", async () => {
  const authority = await Authority.create();
  const tlsOf = async (name: string): Promise<PeerTlsOptions> => ({
    ...(await authority.issue(name)),
    ca: authority.ca,
    verifyNode: false,
    commonNames: ["peer"],
  });
  const [listen, tls] = [await freeAddress(), await tlsOf("peer")];
  const reasons: string[] = [];
  const onRefused = ({ error }: RefusedConnection): void => void reasons.push(error.reason);
  const invited = awaitInvitation({ listen, tls, timeoutMs, onRefused });
  await call(2, listen, await tlsOf("client"));
  await vi.waitUntil(() => reasons.length > 0, { timeout: timeoutMs, interval: 5 });
  expect(reasons).toEqual(["the common name of the certificate must be peer"]);
  await call(3, listen, tls);
  expect((await invited).id).toBe(3);

  const certificate = new X509Certificate(tls.cert as string);
  for (const host of ["localhost", "127.0.0.1"]) {
    expect(whyNotAllowed(certificate, { hosts: ["other", host] })).toBeUndefined();
  }
  expect(whyNotAllowed(certificate, { hosts: ["peer", "::1"] })).toContain("must be for peer or");
});

test("whyNotAllowed goes by the last of several common names, as etcd does", async () => {
  const { cert } = await (await Authority.create()).issue(["first", "last"]);
  const isAllowed = (name: string): boolean =>
    whyNotAllowed(new X509Certificate(cert), { commonNames: [name] }) === undefined;
  expect(["first", "last", "first,last"].filter(isAllowed)).toEqual(["last"]);
});
