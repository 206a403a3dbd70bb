// Encodes and decodes bundles. A *bundle* is the payload of one `groups` frame from one host to another, and
// multiplexes the frames of many Raft groups. It has a head with sequence and acknowledgement numbers, any
// number of *parcels*, each of which holds one frame or a fragment of one, and at most one batch of *cards*,
// the handshakes of the groups' replicas. `FORMAT.md` has the bytes.
import { at } from "@quorate/core";
import type { OutgoingFrame } from "@quorate/runtime";
import {
  crc32c,
  crc32cDifferenceAfter,
  frameHeaderBytes,
  type FrameMemory,
  type FrameType,
  frameTypes,
  malformed,
  payloadChecksumOf,
  ProtoReader,
  sealFrame,
  varintBytes,
  viewOf,
  writeField,
  writeRaw,
} from "@quorate/wire";
import type { GroupId } from "../api/ids.ts";

/** The head of a bundle: its session, its sequence number, and its acknowledgements. */
export interface BundleHead {
  /**
   * The random numbers that the sender and the receiver have drawn to identify their session. `to` is 0 in a
   * greeting, which is a bundle that asks for a session.
   */
  readonly from: number;
  readonly to: number;
  /** The sequence number, which counts the bundles of the session from 1. */
  readonly number: number;
  /** The acknowledgement: the highest `number` that the sender has received. Lower ones may have been lost. */
  readonly echo: number;
  /** The number of the last batch of cards that the sender has received. */
  readonly cardsEcho: number;
}

/**
 * The address of a frame within a session: a group, and the numbers of the two ends of a connection, which
 * serve like the ports of TCP. The group is 0 for a request between the hosts themselves.
 */
export interface Route {
  readonly group: GroupId;
  readonly from: number;
  readonly to: number;
}

/** Says which fragment of a frame a parcel holds: the one at `index`, from 0, of `count` fragments. */
export interface Fragment {
  /** Identifies the frame. It counts the frames of the session that were fragmented, from 1. */
  readonly whole: number;
  readonly index: number;
  readonly count: number;
}

/**
 * The payload of a frame, or a fragment of it, to be sent in a bundle. `skippedBytes` is 0, or else the size
 * of the frame's header, from which the checksum of the payload is then taken.
 */
export interface Parcel extends OutgoingFrame {
  readonly route: Route;
  readonly type: FrameType;
  readonly fragment?: Fragment | undefined;
}

/** A parcel that has arrived. Its payload aliases the bundle. */
export interface ReceivedParcel extends Route {
  readonly type: FrameType;
  readonly fragment: Fragment | undefined;
  readonly payload: Uint8Array;
}

/** Encoded cards, which are retransmitted together until they are acknowledged. */
export interface CardBatch {
  readonly number: number;
  readonly bytes: Uint8Array;
}

/** All that one host sends to another at a time. */
export interface Bundle extends BundleHead {
  readonly parcels: readonly ReceivedParcel[];
  readonly cards: CardBatch | undefined;
}

/**
 * A payload of at least this many bytes is referenced instead of copied, and its checksum is reused if it has
 * one. The value is empirical. `bundle.test.ts` fails with four times this value.
 */
const referenceBytesMin = 8192;

/** An upper bound on the encoded size of a parcel without its payload, in bytes. */
export const parcelHeadBytesMax = 64;

/** The `groups` frame of a bundle. Large payloads are referenced, and must not change. */
export function frameBundle(
  head: BundleHead,
  parcels: readonly Parcel[],
  cards: CardBatch | undefined,
  memory: FrameMemory,
): Uint8Array[] {
  const numbers = [head.from, head.to, head.number, head.echo, head.cardsEcho, cards?.number ?? 0];
  let size = frameHeaderBytes;
  for (const number of numbers) size += 1 + varintBytes(number);
  for (const parcel of parcels) {
    const bytes = parcelBytes(parcel);
    size += 1 + varintBytes(bytes) + bytes - (parcel.bytes < referenceBytesMin ? 0 : parcel.bytes);
  }
  if (cards !== undefined) size += 1 + varintBytes(cards.bytes.length) + cards.bytes.length;
  const writer = new BundleWriter(memory.take(size));
  for (let i = 0; i < numbers.length; i++) writer.field(8 * (i + 1), at(numbers, i));
  for (const parcel of parcels) writer.parcel(parcel);
  if (cards !== undefined) writer.bytes(0x42, cards.bytes);
  return writer.finish();
}

function parcelBytes({ route, fragment, bytes }: Parcel): number {
  const { group, from, to } = route;
  const size = 6 + varintBytes(group) + varintBytes(from) + varintBytes(to) + varintBytes(bytes);
  if (fragment === undefined) return size + bytes;
  const { whole, index, count } = fragment;
  return size + 3 + varintBytes(whole) + varintBytes(index) + varintBytes(count) + bytes;
}

/**
 * Copies small fields into one buffer, references large payloads in between, and computes the CRC of it all.
 */
class BundleWriter {
  readonly #buffer: Uint8Array;
  readonly #chunks: Uint8Array[] = [];
  /** The bytes between `#start` and `#offset` are in no chunk yet. */
  #start = 0;
  #offset = frameHeaderBytes;
  #checksum = 0;

  constructor(buffer: Uint8Array) {
    this.#buffer = buffer;
  }

  field(tag: number, value: number): void {
    this.#offset = writeField(this.#buffer, this.#offset, tag, value);
  }

  bytes(tag: number, bytes: Uint8Array): void {
    this.field(tag, bytes.length);
    this.#offset = writeRaw(this.#buffer, this.#offset, bytes);
  }

  parcel(parcel: Parcel): void {
    const { route, fragment, chunks, skippedBytes, bytes } = parcel;
    this.field(0x3a, parcelBytes(parcel));
    this.field(0x08, route.group);
    this.field(0x10, route.from);
    this.field(0x18, route.to);
    this.field(0x20, frameTypes.indexOf(parcel.type) + 1);
    if (fragment !== undefined) {
      this.field(0x28, fragment.whole);
      this.field(0x30, fragment.index);
      this.field(0x38, fragment.count);
    }
    this.field(0x42, bytes);
    const isCopied = bytes < referenceBytesMin;
    if (!isCopied) this.#cut();
    for (let i = 0; i < chunks.length; i++) {
      const whole = at(chunks, i);
      const chunk = i === 0 ? viewOf(whole, skippedBytes, whole.length) : whole;
      if (isCopied) this.#offset = writeRaw(this.#buffer, this.#offset, chunk);
      else {
        this.#chunks.push(chunk);
        if (skippedBytes === 0) this.#checksum = crc32c(chunk, this.#checksum);
      }
    }
    if (isCopied || skippedBytes === 0) return;
    // The frame's header has the CRC of the payload, so the two CRCs are combined without reading it again.
    const checksum = payloadChecksumOf(at(chunks, 0));
    this.#checksum = (crc32cDifferenceAfter(this.#checksum, bytes) ^ checksum) >>> 0;
  }

  finish(): Uint8Array[] {
    if (this.#chunks.length === 0) return sealFrame("groups", [this.#buffer]);
    if (this.#start < this.#offset) this.#cut();
    return sealFrame("groups", this.#chunks, this.#checksum);
  }

  #cut(): void {
    const summed = viewOf(this.#buffer, Math.max(this.#start, frameHeaderBytes), this.#offset);
    this.#checksum = crc32c(summed, this.#checksum);
    this.#chunks.push(viewOf(this.#buffer, this.#start, this.#offset));
    this.#start = this.#offset;
  }
}

const nothing = new Uint8Array(0);

/** The bundle in the payload of a frame, which it aliases. Throws `malformed`. */
export function decodeBundle(payload: Uint8Array): Bundle {
  const reader = new ProtoReader(payload);
  const numbers = [0, 0, 0, 0, 0, 0];
  const parcels: ReceivedParcel[] = [];
  let bytes: Uint8Array = nothing;
  while (reader.more) {
    const tag = reader.tag();
    if (tag === 0x3a) parcels.push(readParcel(reader));
    else if (tag === 0x42) bytes = reader.bytes();
    else if (tag <= 0x30 && tag % 8 === 0) numbers[tag / 8 - 1] = reader.number();
    else reader.skipUnknown(tag, 8);
  }
  const [from = 0, to = 0, number = 0, echo = 0, cardsEcho = 0, cardsNumber = 0] = numbers;
  if (from === 0) throw malformed("a bundle names no session");
  const cards = cardsNumber === 0 ? undefined : { number: cardsNumber, bytes };
  return { from, to, number, echo, cardsEcho, parcels, cards };
}

function readParcel(reader: ProtoReader): ReceivedParcel {
  const outer = reader.enter();
  const numbers = [0, 0, 0, 0, 0, 0, 0];
  let payload: Uint8Array = nothing;
  while (reader.more) {
    const tag = reader.tag();
    if (tag === 0x42) payload = reader.bytes();
    else if (tag <= 0x38 && tag % 8 === 0) numbers[tag / 8 - 1] = reader.number();
    else reader.skipUnknown(tag, 8);
  }
  reader.leave(outer);
  const [group = 0, from = 0, to = 0, typeNumber = 0, whole = 0, index = 0, count = 0] = numbers;
  const type = frameTypes[typeNumber - 1];
  if (type === undefined) throw malformed(`the frame type ${typeNumber} is unknown`);
  if (whole !== 0 && index >= count) throw malformed(`a frame has no piece ${index} of ${count}`);
  const fragment = whole === 0 ? undefined : { whole, index, count };
  return { group, from, to, type, fragment, payload };
}
