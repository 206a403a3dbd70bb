// The messages between instances, and the state files in their folders, are JSON in UTF-8. Readers ignore
// fields that they do not know. See packages/wire/FORMAT.md.
import { type ErrorCode, isErrorCode, type LogIndex, type NodeId, RaftError } from "@quorate/core";
import type { InstanceView } from "@quorate/runtime";
import {
  decodeJson,
  decodeUtf8,
  encodeUtf8,
  flag,
  integerFrom,
  kindOf,
  lenientFlag,
  listOf,
  mismatch,
  objectOf,
  oneOf,
  optional,
  type Shape,
  text,
  textMatching,
  whole,
} from "@quorate/wire";
import { claimIdShape } from "./backup/layout.ts";
import type { BackupReport } from "./backup/saver.ts";
import type { StoredLease } from "./lease/member.ts";
import {
  type ConfirmRequest,
  confirmShape,
  type Grant,
  grantShape,
  claimHistoryShape,
} from "./lease/messages.ts";
import { instanceCountMax } from "./rules/limits.ts";
import type { ClaimId, ClaimHistory } from "./rules/claim-history.ts";
import type { Announcement, Founding, InstanceMembership, Watch } from "./rules/view.ts";

/**
 * A request to the instance at an address. On the wire, the sender's announcement is called `card`, and a
 * probe is called `look`.
 */
export type Question = { readonly card: Announcement } & (
  | { readonly kind: "look" }
  /** With `mayBeCopy`, the asker's data directory may be an old clone, so it would rather not use its log. */
  | { readonly kind: "join"; readonly origin: string; readonly mayBeCopy?: boolean | undefined }
  /** Asks whether the unopened log of the asker is outdated. Versions before 0.5.0 do not know this. */
  | { readonly kind: "check"; readonly lastIndex: number }
  | { readonly kind: "found"; readonly founding: Founding }
);

/** The answer to any question. `card` is the announcement of the instance that answers. */
export interface Answer {
  readonly card: Announcement;
  /** The asker's id in the answering instance's group, if it asked to join. */
  readonly id?: NodeId | undefined;
  /** Why the asker may not join, or why its founding is not accepted. */
  readonly refusal?: { readonly code: ErrorCode; readonly reason: string } | undefined;
}

/** What a member regularly sends to its leader about itself. */
export interface Report {
  readonly id: NodeId;
  readonly zone: string;
  readonly host: string;
  /** The name of the member's process. Versions up to 0.4.0 send none. */
  readonly name?: string | undefined;
  readonly ageMs: number;
  readonly isCaughtUp: boolean;
  readonly isLeaving: boolean;
  /** Whether the member has received permission to end, and relies on it. */
  readonly mayGo: boolean;
  readonly lasts: boolean;
  /** Whether the member, which is leaving, would rather wait for an instance that has yet to start. */
  readonly awaitsReplacement?: boolean | undefined;
  /** Whether the member has yet to report ready, and asks whether it may. */
  readonly isStarting?: boolean | undefined;
  /** Where the member listens. Versions up to 0.4.0 do not say. */
  readonly address?: string | undefined;
  /** The kind of the member's policy. Versions up to 0.4.0 send none. */
  readonly policy?: string | undefined;
  /** The checksum of the member's setting for its backup target. Versions up to 0.6.0 send none. */
  readonly targetSetting?: number | undefined;
  /** Whether a person has ordered the member to serve without the backup target. */
  readonly isOrdered?: boolean | undefined;
  /** Whether the member knows that another group has taken the place of its own. */
  readonly isReplaced?: boolean | undefined;
  /** The claim that the other group has taken. Version 0.5.0 does not say. */
  readonly lostClaim?: ClaimId | undefined;
  /** Whether the member has stored that its group bids for the backup target. */
  readonly isBidding?: boolean | undefined;
  /** The checksum of the last roster that the member has received. */
  readonly checksum: number;
}

/** What the leader knows of the members' health, and of any other group in sight. */
export interface Roster {
  readonly instances: readonly InstanceView[];
  readonly otherOrigin?: string | undefined;
  /** Why the leader names no voters in its claims, if it has a reason. */
  readonly noArbiter?: string | undefined;
  /** Only a leader of 0.4.0 sets this, and always does. */
  readonly mayContinue?: boolean | undefined;
  /** Undefined if the leader has no backup target. */
  readonly backup?: BackupReport | undefined;
}

/** The leader's answer to a report. */
export interface Receipt {
  readonly commitIndex: LogIndex;
  /** Whether the member, which is leaving, may end now. */
  readonly mayGo: boolean;
  /** Whether the member, which is starting, must not report ready yet. */
  readonly mustWait?: boolean | undefined;
  /** Whether the member may acknowledge. Undefined if the group is plain Raft. */
  readonly grant?: Grant | undefined;
  /** Only members of 0.4.0 read this. A large value keeps them from acknowledging. */
  readonly assuredAgoMs?: number | undefined;
  readonly checksum: number;
  /** The current roster. It is left out if the report's checksum shows that the member has it. */
  readonly roster?: Roster | undefined;
}

/** What a member remembers of its surroundings when it restarts. Earlier versions wrote none of it. */
export interface Surroundings {
  /** The address at which the directory was last used. It is empty for a log that a person has provided. */
  readonly address?: string | undefined;
  /** The names by which the member's service was discovered. */
  readonly names?: readonly string[] | undefined;
}

/** The group that continues a log. It has an `origin` already if it has won a claim. */
export interface NextGroup {
  readonly origin?: string | undefined;
  /** The claim history with which the group begins. */
  readonly standing?: ClaimHistory | undefined;
}

/** The content of an instance's state file. `Folder` describes the transitions. */
export type FolderState =
  /** The instance has no log. Any log files in the folder are to be deleted. */
  | { readonly kind: "empty" }
  /** The instance has no log yet, but is bound to a founding. */
  | { readonly kind: "accepted"; readonly token: string; readonly founding: Founding }
  /** The log is valid. `origin` is empty if the log did not name one when it was taken over. */
  | (Surroundings &
      StoredLease & { readonly kind: "member"; readonly id: NodeId; readonly origin: string })
  /** The log is being set aside. */
  | (NextGroup & {
      readonly kind: "retiring";
      readonly reason: "removed" | "yielded" | "continued";
    })
  /** A new log is being made from the one that was set aside. */
  | (NextGroup & { readonly kind: "continuing" });

/** The maximum length of a message, in bytes. */
export const messageBytesMax: number = 128 * 1024;

/** Encodes a message, a roster, or the state of a folder. */
export function encodeMessage(
  message: Question | Answer | Report | ConfirmRequest | Receipt | Roster | FolderState,
): Uint8Array {
  return encodeUtf8(JSON.stringify(message), Number.POSITIVE_INFINITY);
}

const nodeId = integerFrom(1);
const origin = textMatching(/^[0-9a-f]{32}$/, "32 hexadecimal digits");
const originOrEmpty: Shape<string> = (value, name) => (value === "" ? "" : origin(value, name));

/** The code of an error. A code of a later version is read as `unavailable`. */
const errorCode: Shape<ErrorCode> = (value, name) => {
  const code = text(value, name);
  return isErrorCode(code) ? code : "unavailable";
};

/** A list. These messages also accept an object in its place, whose values are then the items. */
function itemsOf<Item>(shape: Shape<Item>, countMax?: number): Shape<readonly Item[]> {
  const list = listOf(shape, countMax);
  return (value, name) =>
    list(typeof value === "object" && value !== null ? Object.values(value) : value, name);
}

const membership = objectOf<InstanceMembership>({
  origin: originOrEmpty,
  id: nodeId,
  last: objectOf({ term: whole, index: whole }),
  leader: optional(text),
  leaderlessMs: whole,
  standing: optional(claimHistoryShape),
  isServing: optional(flag),
  hasLease: optional(flag),
  isReplaced: optional(flag),
  confState: optional(objectOf({ voters: itemsOf(nodeId), votersOutgoing: itemsOf(nodeId) })),
});

const announcement = objectOf<Announcement>({
  clusterId: text,
  names: optional(itemsOf(text)),
  token: text,
  address: text,
  seed: optional(text),
  hasLearned: optional(flag),
  found: optional(itemsOf(text)),
  seeds: optional(itemsOf(text)),
  ageMs: optional(whole),
  startedAt: optional(whole),
  hasMoved: optional(flag),
  format: whole,
  continues: lenientFlag,
  isOrdered: optional(flag),
  watch: optional(
    objectOf<Watch>({
      number: whole,
      origin: originOrEmpty,
      round: optional(whole),
      forMs: whole,
      promisedMs: optional(whole),
      isUnused: optional(flag),
    }),
  ),
  backup: optional(text),
  known: itemsOf(text),
  accepted: optional(origin),
  member: optional(membership),
});

const founders: Shape<Founding["founders"]> = itemsOf(
  objectOf({ token: text, address: text }),
  instanceCountMax,
);

const founding = objectOf<Founding>({
  origin,
  founders(value, name) {
    const list = founders(value, name);
    return list.length > 0 ? list : mismatch(name, "a list that is not empty");
  },
});

/** The fields that a question has in every version. */
const questionHead = objectOf<{ kind: string; card: Announcement }>({
  kind: text,
  card: announcement,
});
const joinFields = objectOf<{ origin: string; mayBeCopy?: boolean | undefined }>({
  origin: text,
  mayBeCopy: optional(flag),
});
const checkFields = objectOf<{ lastIndex: number }>({ lastIndex: whole });
const foundFields = objectOf<{ founding: Founding }>({ founding });

const question: Shape<Question> = (value, name) => {
  const { kind, ...head } = questionHead(value, name);
  if (kind === "check") return { kind, ...head, ...checkFields(value, name) };
  if (kind === "look") return { kind, ...head };
  if (kind === "join") return { kind, ...head, ...joinFields(value, name) };
  if (kind === "found") return { kind, ...head, ...foundFields(value, name) };
  throw new RaftError("unknown_message", "this version does not know the question");
};

const answer = objectOf<Answer>({
  card: announcement,
  id: optional(nodeId),
  refusal: optional(objectOf({ code: errorCode, reason: text })),
});

const report = objectOf<Report>({
  id: nodeId,
  zone: text,
  host: text,
  name: optional(text),
  ageMs: whole,
  isCaughtUp: lenientFlag,
  isLeaving: lenientFlag,
  mayGo: lenientFlag,
  lasts: lenientFlag,
  awaitsReplacement: optional(flag),
  isStarting: optional(flag),
  address: optional(text),
  policy: optional(text),
  targetSetting: optional(whole),
  isOrdered: optional(flag),
  isReplaced: optional(flag),
  lostClaim: optional(claimIdShape),
  isBidding: optional(flag),
  checksum: whole,
});

const requestHead = objectOf<{ kind?: string | undefined }>({ kind: optional(text) });

/** A report has no kind, since it was once the only request between members. */
const request: Shape<Report | ConfirmRequest> = (value, name) =>
  requestHead(value, name).kind === undefined ? report(value, name) : confirmShape(value, name);

const instance = objectOf<InstanceView>({
  id: nodeId,
  zone: text,
  host: text,
  name: optional(text),
  health: oneOf("healthy", "behind", "silent"),
  isLeaving: lenientFlag,
});

const backup = objectOf<BackupReport>({
  savedAt: optional(whole),
  index: optional(whole),
  failure: optional(text),
});

const roster = objectOf<Roster>({
  instances: itemsOf(instance),
  otherOrigin: optional(text),
  noArbiter: optional(text),
  mayContinue: optional(flag),
  backup: optional(backup),
});

const receipt = objectOf<Receipt>({
  commitIndex: whole,
  mayGo: lenientFlag,
  mustWait: optional(flag),
  grant: optional(grantShape),
  assuredAgoMs: optional(whole),
  checksum: whole,
  roster: optional(roster),
});

const folderState = kindOf<FolderState>({
  empty: objectOf({ kind: oneOf("empty") }),
  accepted: objectOf({ kind: oneOf("accepted"), token: text, founding }),
  member: objectOf({
    kind: oneOf("member"),
    id: nodeId,
    origin: originOrEmpty,
    address: optional(text),
    names: optional(itemsOf(text)),
    promisedRound: optional(whole),
    waivedRound: optional(whole),
    targetSetting: optional(whole),
    standing: optional(claimHistoryShape),
    lostClaim: optional(claimIdShape),
    isReplaced: optional(flag),
  }),
  retiring: objectOf({
    kind: oneOf("retiring"),
    reason: oneOf("removed", "yielded", "continued"),
    origin: optional(origin),
    standing: optional(claimHistoryShape),
  }),
  continuing: objectOf({
    kind: oneOf("continuing"),
    origin: optional(origin),
    standing: optional(claimHistoryShape),
  }),
});

/** Decodes a question. Throws `malformed`, or `unknown_message` for a kind of a later version. */
export function decodeQuestion(bytes: Uint8Array): Question {
  return decode(bytes, question);
}

/** Decodes the answer to a question. Throws `malformed`. */
export function decodeAnswer(bytes: Uint8Array): Answer {
  return decode(bytes, answer);
}

/** Decodes a member's report to its leader, or a leader's request to a member. Throws `malformed`. */
export function decodeRequest(bytes: Uint8Array): Report | ConfirmRequest {
  return decode(bytes, request);
}

/** Decodes the leader's answer to a report. Throws `malformed`. */
export function decodeReceipt(bytes: Uint8Array): Receipt {
  return decode(bytes, receipt);
}

/** Decodes the state of a folder. Throws `malformed`. */
export function decodeFolderState(bytes: Uint8Array): FolderState {
  return decode(bytes, folderState);
}

function decode<Message>(bytes: Uint8Array, shape: Shape<Message>): Message {
  if (bytes.length > messageBytesMax) refuse(`it has more than ${messageBytesMax} bytes`);
  return decodeJson(decodeUtf8(bytes), "it", shape, refuse);
}

function refuse(problem: string): never {
  throw new RaftError("malformed", `a message between instances cannot be read: ${problem}`);
}
