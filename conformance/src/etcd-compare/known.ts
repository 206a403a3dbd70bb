import { isDeepStrictEqual } from "node:util";
import {
  hasBackwardRange,
  hasNegativeRevision,
  hasOverlookedOverlap,
  keepsDeletedKey,
  namesNoKey,
  onlyReads,
} from "./operations.ts";
import {
  type Json,
  latin1Of,
  listOf,
  type Message,
  messageOf,
  type Outcome,
  type Step,
  textOf,
} from "./step.ts";

/** A step on which the two servers disagree. */
export interface Difference {
  readonly step: Step;
  readonly etcd: Outcome;
  readonly quorate: Outcome;
}

/** A way in which Quorate is meant to differ. */
export interface KnownDifference {
  /** As in the tables of `docs/internals/etcd.md`, unless a comment that begins with `Minor:` describes it. */
  readonly name: string;
  readonly explains: (difference: Difference) => boolean;
  /** Whether the stores differ afterwards, which ends the episode. */
  readonly diverges: boolean;
}

/** All differences that the comparison lets pass. */
export const knownDifferences: readonly KnownDifference[] = [
  {
    // Minor: etcd returns them in any order, and Quorate in byte order, since all members must answer alike.
    name: "keys that sort alike",
    explains: (difference) => isSameWhenBlurred(difference, blurTies),
    diverges: false,
  },
  {
    // Quorate does the same as for a request with an explicit order.
    name: "`limit` with a sort target but no order",
    explains: (difference) =>
      isSameWhenBlurred(difference, (request, answer) =>
        blurTies(request, blurCut(request, answer)),
      ),
    diverges: false,
  },
  {
    // In protobuf, an empty field is the same as an absent one.
    name: "a `range_end` that is sent, but empty",
    explains: ({ step, etcd, quorate }) =>
      (isCall(step, "Range") || (isCall(step, "Txn") && onlyReads(step.request))) &&
      JSON.stringify(step.request).includes('"range_end":""') &&
      etcd.crash === undefined &&
      quorate.crash === undefined,
    diverges: false,
  },
  {
    // Members keep results in memory, for retries.
    name: "what a write returns",
    explains: ({ etcd, quorate }) =>
      says(quorate, "request is too large") &&
      // Base64 has four characters for three bytes.
      JSON.stringify(etcd).length > (4 * 1024 * 1024 * 4) / 3,
    diverges: true,
  },
  {
    // Minor: etcd names the size as protobuf, and the limit. Quorate never reads the rest of the request, so
    // it names the bytes read so far, and 4/3 of the limit.
    name: "the two sizes in `message larger than max`, for JSON",
    explains: ({ step, etcd, quorate }) => {
      const sizeless = (outcome: Outcome): string =>
        JSON.stringify(outcome).replace(/larger than max \(\d+ vs\. \d+\)/, "larger than max");
      return step.kind === "call" && step.isJson && sizeless(etcd) === sizeless(quorate);
    },
    diverges: false,
  },
  {
    // Quorate applies the same rule as without nesting.
    name: "a nested put, and a later nested delete of its key",
    explains: ({ step, quorate }) =>
      isCall(step, "Txn") && hasOverlookedOverlap(step.request) && says(quorate, "duplicate key"),
    diverges: true,
  },
  {
    // Minor: etcd crashes. No request may stop a member, so this one fails with `key not found`.
    name: "`ignore_value` or `ignore_lease` after a delete of that key",
    explains: ({ step, quorate }) =>
      isCall(step, "Txn") && keepsDeletedKey(step.request) && says(quorate, "key not found"),
    diverges: true,
  },
  {
    // Minor: etcd usually fails it as compacted. Quorate reads the current revision, as outside a
    // transaction.
    name: "a negative revision in a transaction's read",
    explains: ({ step, etcd, quorate }) =>
      isCall(step, "Txn") &&
      hasNegativeRevision(step.request) &&
      says(etcd, "has been compacted") &&
      quorate.crash === undefined,
    diverges: true,
  },
  {
    // Minor: etcd fails it as compacted. Quorate does nothing, since there is nothing before revision 0.
    name: "compacting to revision 0 again",
    explains: ({ step, etcd, quorate }) =>
      isCall(step, "Compact") &&
      step.request["revision"] === "0" &&
      says(etcd, "has been compacted") &&
      quorate.answer !== undefined,
    diverges: false,
  },
  {
    // The store forgets the position of a key in a compacted transaction.
    name: "`HashKV` after a compaction",
    explains: ({ step, etcd, quorate }) => {
      const compacted = etcd.answer?.["compact_revision"];
      if (!isCall(step, "HashKV") || etcd.answer === undefined || compacted === "-1") return false;
      // Only etcd tells a compaction to revision 0 from none.
      const rest = compacted === undefined ? { compact_revision: "-1" } : {};
      const answer = { ...etcd.answer, ...rest, hash: quorate.answer?.["hash"] };
      return isDeepStrictEqual({ ...etcd, answer }, quorate);
    },
    diverges: false,
  },
  {
    // Minor: etcd's hash may be from before the compaction. Quorate's is not, and so is the same after a
    // restart.
    name: "`HashKV` at a revision of a recent compaction",
    explains: ({ step, etcd, quorate }) => {
      if (!isCall(step, "HashKV") || etcd.answer === undefined) return false;
      const compacted = Math.max(0, Number(textOf(quorate.answer?.["compact_revision"])));
      const isAtCompaction = Number(textOf(etcd.answer["hash_revision"])) <= compacted;
      return quorate.answer === undefined ? says(quorate, "has been compacted") : isAtCompaction;
    },
    diverges: false,
  },
  {
    // Nobody may read without permission.
    name: "a watch whose user loses the permission",
    explains: ({ quorate }) =>
      Object.values(messageOf(quorate["watches"]))
        .flatMap(listOf)
        .some((item) =>
          /permission denied|user name is empty/.test(textOf(messageOf(item)["cancel_reason"])),
        ),
    diverges: true,
  },
  {
    // Minor: etcd's answer depends on the shape of an internal tree. Only the stored rules should decide, so
    // in Quorate the permission for the range's first key does.
    name: "the permission for a range that ends before it begins",
    explains: ({ step, etcd }) => hasBackwardRange(step.request) && says(etcd, "permission denied"),
    diverges: true,
  },
  {
    // Minor: etcd refuses them. Quorate answers them, since its reads do not go through the log.
    name: "nested reads during the alarm `CORRUPT`",
    explains: ({ step, etcd, quorate }) =>
      isCall(step, "Txn") &&
      onlyReads(step.request) &&
      says(etcd, "corrupt cluster") &&
      quorate.crash === undefined,
    diverges: false,
  },
  {
    // Minor: etcd stores it, to no effect. It can only be a mistake, so Quorate refuses it.
    name: "a permission of an unknown type",
    explains: ({ step, quorate }) =>
      isCall(step, "RoleGrantPermission") &&
      ![0, 1, 2].includes(Number(textOf(messageOf(step.request["perm"])["permType"]))) &&
      says(quorate, "invalid auth management"),
    diverges: true,
  },
  {
    // Minor: etcd lists them in any order if a role has more than 12 permissions. Quorate lists them in the
    // order of their grants, since all members must answer alike.
    name: "permissions that begin at the same key",
    explains: ({ step, etcd, quorate }) =>
      isCall(step, "RoleGet") && isDeepStrictEqual(withTiesSorted(etcd), withTiesSorted(quorate)),
    diverges: false,
  },
  {
    // Minor: etcd fails to unmarshal it. Quorate ignores it, as both do over gRPC.
    name: "a negative filter for a watch, in JSON",
    explains: ({ step, etcd, quorate }) =>
      step.kind === "call" &&
      step.isJson &&
      listOf(messageOf(step.request["create_request"])["filters"]).includes(-1) &&
      says(etcd, "failed to unmarshal the received message") &&
      quorate.answer?.["created"] === true,
    diverges: false,
  },
  {
    // Minor: etcd answers it without a login. Quorate refuses it, since only users may learn the revision.
    name: "a transaction without keys, from nobody",
    explains: ({ step, quorate }) =>
      isCall(step, "Txn") && namesNoKey(step.request) && says(quorate, "user name is empty"),
    diverges: false,
  },
  {
    name: "users and roles",
    explains: ({ step, quorate }) =>
      (isCall(step, "RoleGrantPermission") || isCall(step, "RoleRevokePermission")) &&
      latin1Of(messageOf(step.request["perm"] ?? step.request)["range_end"]).length > 1025 &&
      says(quorate, "request is too large"),
    diverges: true,
  },
  {
    // Minor: etcd lists it. It has no meaning, so Quorate does not raise it.
    name: "an alarm of an unknown type",
    explains: ({ step, etcd, quorate }) =>
      isCall(step, "Alarm") &&
      step.request["action"] === 1 &&
      ![0, 1, 2].includes(Number(textOf(step.request["alarm"]))) &&
      isDeepStrictEqual({ ...etcd.answer, alarms: [] }, { alarms: [], ...quorate.answer }),
    diverges: true,
  },
  {
    // Minor: etcd crashes. No request may stop a member, so nothing happens in Quorate.
    name: "an unknown action for alarms",
    explains: ({ step, etcd, quorate }) =>
      isCall(step, "Alarm") &&
      ![0, 1, 2].includes(Number(textOf(step.request["action"]))) &&
      etcd.crash !== undefined &&
      quorate.answer !== undefined,
    diverges: true,
  },
];

/** The known difference that explains this one, if any. */
export function knownAs(difference: Difference): KnownDifference | undefined {
  return knownDifferences.find(({ explains }) => explains(difference));
}

function isCall(step: Step, method: string): boolean {
  return step.kind === "call" && step.method === method;
}

function says({ answer, error }: Outcome, words: string): boolean {
  return textOf(error?.["message"] ?? answer?.["cancel_reason"]).includes(words);
}

/** Takes something out of the answer to a range. */
type Redaction = (request: Message, answer: Message) => Message;

function isSameWhenBlurred({ step, etcd, quorate }: Difference, blur: Redaction): boolean {
  const blurred = ({ answer, ...rest }: Outcome): Json => [
    rest,
    answer &&
      (isCall(step, "Txn") ? blurTxn(step.request, answer, blur) : blur(step.request, answer)),
  ];
  return isDeepStrictEqual(blurred(etcd), blurred(quorate));
}

function blurTxn(request: Message, answer: Message, blur: Redaction): Message {
  const operations = listOf(request[answer["succeeded"] === true ? "success" : "failure"]);
  const responses = listOf(answer["responses"]).map((response, index) => {
    const { request_range: range, request_txn: txn } = messageOf(operations[index]);
    const { response_range: ranged, response_txn: nested } = messageOf(response);
    if (ranged !== undefined) return blur(messageOf(range), messageOf(ranged));
    return nested === undefined ? response : blurTxn(messageOf(txn), messageOf(nested), blur);
  });
  return { ...answer, responses };
}

/** Go's sort keeps the order of equal elements only in lists up to this length. */
const stableLengthMax = 12;
const sortFields = [undefined, "version", "create_revision", "mod_revision", "value"];

/** Of the keys of a long sorted range, leaves only what they are sorted by. */
function blurTies(request: Message, answer: Message): Message {
  const field = sortFields[Number(textOf(request["sort_target"]))];
  if (field === undefined || Number(textOf(answer["count"])) <= stableLengthMax) return answer;
  return { ...answer, kvs: listOf(answer["kvs"]).map((entry) => messageOf(entry)[field]) };
}

/** Of the keys of a range that etcd cuts before it sorts, leaves only how many there are. */
function blurCut(request: Message, answer: Message): Message {
  const isSet = (field: string): boolean => Number(textOf(request[field])) !== 0;
  const isCutFirst = isSet("sort_target") && !isSet("sort_order") && answer["more"] === true;
  return isCutFirst ? { ...answer, kvs: listOf(answer["kvs"]).map(() => ({})) } : answer;
}

/** Of the permissions of a role that has many, leaves the order of their keys, and which there are. */
function withTiesSorted({ answer, ...rest }: Outcome): Json {
  const all = listOf(answer?.["perm"]).map(messageOf);
  if (all.length <= stableLengthMax) return [rest, answer];
  const keys = all.map(({ key }) => key);
  const texts = all.map(({ key, range_end, permType }) =>
    JSON.stringify([key, range_end, permType]),
  );
  return [rest, { ...answer, perm: [keys, texts.toSorted()] }];
}
