// The backup of a group on hosts says which group it is of, in a field that follows its table of members.
import { joinChunks, type NodeId } from "@quorate/core";
import { malformed, ProtoReader, tagOf, wireBytes } from "./protobuf.ts";
import { encodeRecord } from "./record.ts";
import { decodeJson, integerFrom, listOf, objectOf, type Shape, text, whole } from "./shape.ts";
import { decodeUtf8, encodeUtf8 } from "./utf8.ts";

/** The group of hosts that a backup was made of. */
export interface GroupLabel {
  /** The name of the group, or of all its shards. */
  readonly name: string;
  /** The id of the group, or of its first shard. A name that is used again has another id. */
  readonly id: number;
  /** How many shards there are, or 0 for a single group. */
  readonly count: number;
  /** The number of this shard, or 0 for a single group. */
  readonly shard: number;
  /** The options `copies` and `hosts` that the group was created with. */
  readonly copies: number;
  readonly hosts: readonly NodeId[];
}

/** The number of the field, which a `MemberTable` does not use. */
const labelField = 15;

const label: Shape<GroupLabel> = objectOf<GroupLabel>({
  name: text,
  id: integerFrom(1),
  count: whole,
  shard: whole,
  copies: integerFrom(1),
  hosts: listOf(integerFrom(1)),
});

/** Encodes `group` as the bytes that are appended to an encoded table of members. */
export function encodeGroupLabel(group: GroupLabel): Uint8Array {
  const earlier = Array.from({ length: labelField - 1 }, () => undefined);
  return joinChunks(encodeRecord([...earlier, encodeUtf8(JSON.stringify(group), Infinity)]));
}

/** Returns the label in an encoded table of members, if there is one. Throws `malformed`. */
export function decodeGroupLabel(members: Uint8Array): GroupLabel | undefined {
  const reader = new ProtoReader(members);
  while (reader.more) {
    const tag = reader.tag();
    if (tag !== tagOf(labelField, wireBytes)) {
      reader.skip(tag);
      continue;
    }
    return decodeJson(decodeUtf8(reader.bytes()), "the label of the group", label, (problem) => {
      throw malformed(problem);
    });
  }
  return undefined;
}
