import type { NodeId } from "@quorate/core";
import { encodeFrame, type Frame, incarnationBytes } from "@quorate/wire";
import type { Introduction, Network, Peer, Receiver } from "../api/ports.ts";
import { requiredFrameBytes } from "../options/frames.ts";
import type { Until } from "./conformance.ts";

/** One group of networks under test. */
export interface NetworkHarness {
  /**
   * The network of node 1, 2 or 3, not opened yet. Its peers are the other two, wherever they are. There is
   * only one at a time for each node: the next one is requested after it was closed.
   */
  network(id: NodeId): Network;
  /** The address of node `id` in a table of peers, which is also what that node says itself. */
  address(id: NodeId): string;
  readonly until: Until;
  /**
   * The size of the largest frame that the suite sends, in bytes. Set it if your replicas have other limits
   * than the defaults: see `Network`.
   *
   * @default 6.5 MiB
   */
  readonly frameBytesMax?: number;
  /** Frees what the harness itself holds; the networks are already closed. */
  close(): Promise<void>;
}

/** Records what one node was told. */
export class EventRecorder implements Receiver {
  readonly frames: { readonly from: NodeId; readonly frame: Frame }[] = [];
  readonly connected: Set<NodeId> = new Set();
  readonly removedBy: Set<NodeId> = new Set();
  readonly seen: Introduction[] = [];
  disconnectCount = 0;

  onFrame(from: NodeId, frame: Frame): void {
    this.frames.push({ from, frame });
  }

  onConnected(peer: NodeId): void {
    this.connected.add(peer);
  }

  onDisconnected(peer: NodeId): void {
    this.connected.delete(peer);
    this.disconnectCount++;
  }

  onRemoved(by: NodeId): void {
    this.removedBy.add(by);
  }

  onPeerSeen(node: Introduction): void {
    this.seen.push(node);
  }
}

/** One node of a group under test. */
export interface Member {
  readonly network: Network;
  readonly recorder: EventRecorder;
}

/** How a node starts, where that differs from the default. */
export interface StartState {
  /** The peers that it is given before it is opened. */
  readonly peers?: readonly Peer[];
  /** The removed nodes that it is given before it is opened. */
  readonly removed?: readonly NodeId[];
  /** Which log it has; by default, its first one. */
  readonly log?: number;
}

/** Up to three opened networks, which are closed at the end. */
export class Group {
  readonly until: Until;
  readonly frameBytesMax: number;
  readonly #harness: NetworkHarness;
  readonly #members: Member[] = [];

  constructor(harness: NetworkHarness) {
    this.#harness = harness;
    this.until = harness.until;
    this.frameBytesMax = harness.frameBytesMax ?? requiredFrameBytes();
  }

  async open(id: NodeId, { peers, removed, log = 1 }: StartState = {}): Promise<Member> {
    const member = { network: this.#harness.network(id), recorder: new EventRecorder() };
    this.#members.push(member);
    if (peers !== undefined) member.network.setPeers(peers);
    if (removed !== undefined) member.network.setRemoved(removed);
    await member.network.open(member.recorder, incarnationOf(id, log));
    return member;
  }

  /** Nodes 1 and 2, connected in both directions. */
  async pair(): Promise<readonly [Member, Member]> {
    const one = await this.open(1);
    const two = await this.open(2);
    await this.connected(one, two);
    return [one, two];
  }

  /** Waits until two nodes are connected in both directions. */
  connected(one: Member, two: Member): Promise<void> {
    return this.until(() => one.recorder.connected.has(2) && two.recorder.connected.has(1));
  }

  /** Node `id` as an entry in a table of peers; without `log`, its incarnation is unknown. */
  peer(id: NodeId, log?: number): Peer {
    const incarnation = log === undefined ? undefined : incarnationOf(id, log);
    return { id, address: this.address(id), incarnation };
  }

  address(id: NodeId): string {
    return this.#harness.address(id);
  }

  async close(): Promise<void> {
    for (const { network } of this.#members) await network.close();
    await this.#harness.close();
  }
}

/** Registers one case, which gets a group of its own. */
export type WithGroup = (name: string, run: (group: Group) => Promise<void>) => void;

/** The incarnation of a log of node `id`. */
export function incarnationOf(id: NodeId, log: number): Uint8Array {
  return new Uint8Array(incarnationBytes).fill(16 * log + id);
}

/** A frame that carries `payload`. */
export function frameOf(payload: Uint8Array): Uint8Array[] {
  // In two chunks, since a frame may consist of any number.
  const middle = payload.length >>> 1;
  return encodeFrame("raft", [payload.slice(0, middle), payload.slice(middle)]);
}

/** Some bytes, which differ for each `seed`. */
export function bytesOf(length: number, seed: number): Uint8Array {
  const bytes = new Uint8Array(length);
  // The period is a prime, so that pieces of a frame cannot change places unnoticed.
  for (let offset = 0; offset < length; offset++) bytes[offset] = (offset % 251) * 31 + seed * 17;
  return bytes;
}
