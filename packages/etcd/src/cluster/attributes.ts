import type { NodeId } from "@quorate/core";
import type { Admin, AdminChange, ByteString } from "@quorate/store";
import {
  decodeJson,
  lenientFlag,
  listOf,
  mismatch,
  objectOf,
  type Shape,
  text as anyText,
} from "@quorate/wire";
import { hexOf, idOfHex } from "./ids.ts";

// Each member has two notes in the store, since they have different authors. Both are JSON.

/** What the founders, or whoever added a member, say about that member. */
export interface RaftAttributes {
  readonly id: bigint;
  /** The name of the member. Empty unless it is a founder. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  /**
   * Whether the member was added as a voter, but is still a learner because it has not caught up.
   */
  readonly isVoteDue: boolean;
}

/** What a member says about itself once it has started. */
export interface Attributes {
  readonly name: string;
  readonly clientUrls: readonly string[];
}

const raftAttributesShape = objectOf<RaftAttributes>({
  id: (value, name) => idOfHex(value) ?? mismatch(name, "16 hexadecimal digits"),
  name: anyText,
  peerUrls: listOf(anyText),
  isVoteDue: lenientFlag,
});

const attributesShape = objectOf<Attributes>({ name: anyText, clientUrls: listOf(anyText) });

/** The Raft attributes of `node`; undefined if it has none that can be read. */
export function raftAttributesOf({ notes }: Admin, node: NodeId): RaftAttributes | undefined {
  return parseRaftAttributes(notes.get(`etcd/seat/${node}`) ?? "");
}

/** The attributes that `node` has published; undefined if it has none that can be read. */
export function attributesOf({ notes }: Admin, node: NodeId): Attributes | undefined {
  return parseAttributes(notes.get(`etcd/sign/${node}`) ?? "");
}

/**
 * Parses the note of the store that holds a member's Raft attributes. Returns undefined if it is
 * malformed.
 */
export function parseRaftAttributes(text: ByteString): RaftAttributes | undefined {
  return valueIn(text, raftAttributesShape);
}

/**
 * Parses the note of the store that holds a member's name and client URLs. Returns undefined if it
 * is malformed.
 */
export function parseAttributes(text: ByteString): Attributes | undefined {
  return valueIn(text, attributesShape);
}

/** A change of a note. */
export type NoteChange = Extract<AdminChange, { readonly kind: "note" }>;

/** The change that gives `node` these Raft attributes, or none. */
export function setRaftAttributes(
  node: NodeId,
  raftAttributes: RaftAttributes | undefined,
): NoteChange {
  const text =
    raftAttributes === undefined ? "" : textOf({ ...raftAttributes, id: hexOf(raftAttributes.id) });
  return { kind: "note", name: `etcd/seat/${node}`, text };
}

/** The change that gives `node` these attributes. */
export function setAttributes(node: NodeId, attributes: Attributes): NoteChange {
  return { kind: "note", name: `etcd/sign/${node}`, text: textOf(attributes) };
}

/** The changes that delete what is noted about the `removed` nodes. */
export function deleteAttributes({ notes }: Admin, removed: readonly NodeId[]): NoteChange[] {
  return [...notes.keys()]
    .filter((name) => removed.includes(Number(/^etcd\/(?:seat|sign)\/(\d+)$/.exec(name)?.[1])))
    .map((name) => ({ kind: "note", name, text: "" }));
}

function textOf(fields: object): ByteString {
  return Buffer.from(JSON.stringify(fields)).toString("latin1");
}

function valueIn<Value>(note: ByteString, shape: Shape<Value>): Value | undefined {
  if (note === "") return undefined;
  return decodeJson(Buffer.from(note, "latin1").toString(), "the note", shape, () => undefined);
}
