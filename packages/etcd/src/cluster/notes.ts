import type { NodeId } from "@quorate/core";
import type { Admin, AdminChange, ByteString } from "@quorate/store";
import { hexOf, idOfHex } from "./ids.ts";

// Each member has two notes in the store, since they have different authors. Both are JSON.

/** What the founders, or whoever added a member, say about it. */
export interface Seat {
  readonly id: bigint;
  /** Empty unless it is a founder. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** It was added as a voter, but is a learner until it has caught up. */
  readonly isVoteDue: boolean;
}

/** What a member says about itself once it has started. */
export interface Sign {
  readonly name: string;
  readonly clientUrls: readonly string[];
}

/** The seat of `node`; undefined if it has none that can be read. */
export function seatOf({ notes }: Admin, node: NodeId): Seat | undefined {
  return parseSeat(notes.get(`etcd/seat/${node}`) ?? "");
}

/** The same for its sign. */
export function signOf({ notes }: Admin, node: NodeId): Sign | undefined {
  return parseSign(notes.get(`etcd/sign/${node}`) ?? "");
}

/** Parses the note with a seat. */
export function parseSeat(text: ByteString): Seat | undefined {
  const { id: digits, name, peerUrls, isVoteDue } = fieldsOf(text);
  const id = idOfHex(digits);
  if (id === undefined || typeof name !== "string" || !areTexts(peerUrls)) return undefined;
  return { id, name, peerUrls, isVoteDue: isVoteDue === true };
}

/** Parses the note with a sign. */
export function parseSign(text: ByteString): Sign | undefined {
  const { name, clientUrls } = fieldsOf(text);
  return typeof name === "string" && areTexts(clientUrls) ? { name, clientUrls } : undefined;
}

/** A change of a note. */
export type NoteChange = Extract<AdminChange, { readonly kind: "note" }>;

/** The change that gives `node` this seat, or none. */
export function seating(node: NodeId, seat: Seat | undefined): NoteChange {
  const text = seat === undefined ? "" : textOf({ ...seat, id: hexOf(seat.id) });
  return { kind: "note", name: `etcd/seat/${node}`, text };
}

/** The change that gives `node` this sign. */
export function signing(node: NodeId, sign: Sign): NoteChange {
  return { kind: "note", name: `etcd/sign/${node}`, text: textOf(sign) };
}

/** The changes that delete what is noted about the `removed` nodes. */
export function forgetting({ notes }: Admin, removed: readonly NodeId[]): NoteChange[] {
  return [...notes.keys()]
    .filter((name) => removed.includes(Number(/^etcd\/(?:seat|sign)\/(\d+)$/.exec(name)?.[1])))
    .map((name) => ({ kind: "note", name, text: "" }));
}

function textOf(fields: object): ByteString {
  return Buffer.from(JSON.stringify(fields)).toString("latin1");
}

function fieldsOf(text: ByteString): Readonly<Record<string, unknown>> {
  if (text === "") return {};
  try {
    const fields: unknown = JSON.parse(Buffer.from(text, "latin1").toString());
    return typeof fields === "object" ? { ...fields } : {};
  } catch {
    return {};
  }
}

function areTexts(list: unknown): list is string[] {
  return Array.isArray(list) && list.every((item) => typeof item === "string");
}
