// What members exchange and replicate about the lease that keeps two groups from both serving. All of it is
// JSON, so the names of the fields are part of the protocol. See packages/wire/FORMAT.md, and holder.ts for the
// lease.
//
// A *claim* is the group's lease file in its backup target, and its *round* is the version of the list of
// voters that may take it over. A *permit* lets a member acknowledge calls. Permits travel as durations, and
// the receiver counts them from the sending of its own request. So clocks need not be synchronized, and a delay
// only shortens a permit.
import { type LogIndex, type NodeId, RaftError, type Term } from "@quorate/core";
import {
  decodeJson,
  decodeUtf8,
  encodeUtf8,
  flag,
  kindOf,
  listOf,
  objectOf,
  oneOf,
  optional,
  type Shape,
  text,
  whole,
} from "@quorate/wire";
import { claimIdShape } from "../backup/layout.ts";
import type { LeaseRecord } from "../rules/lease.ts";
import { denials, type Permit } from "../rules/permit.ts";
import type { ClaimId, ClaimPlace, ClaimHistory } from "../rules/claim-history.ts";

/** A permit as a leader sends it, with durations in the place of times. A `free` permit is sent as no permit. */
export type SentPermit =
  | (Permit & { readonly kind: "denied" })
  | {
      readonly kind: "timed";
      readonly term: Term;
      /** How long the permit lasts. Undefined if it lasts for the whole term. */
      readonly forMs?: number | undefined;
      /** How long the group's lease still holds. */
      readonly leaseMs: number;
      readonly unconfirmed: readonly NodeId[];
    };

/** The part of a receipt, which is the leader's answer to a member's periodic report, that concerns the lease. */
export interface Grant {
  readonly permit: SentPermit;
  /**
   * The round of the last claim that the leader has written. A member that has promised to take over a claim of
   * an earlier round drops that promise.
   */
  readonly writtenRound: number;
  /** The member must apply its log up to the last restore before it uses the permit. */
  readonly restoredIndex: LogIndex;
  /** The group's claim history. Version 0.5.0 sends neither this field nor the next. */
  readonly standing?: ClaimHistory | undefined;
  /** The claim that another group has taken, if the permit says that this one was replaced. */
  readonly lostClaim?: ClaimId | undefined;
}

/** A leader's request for a *confirmation*, by which a member vouches that it will not take over for a while. */
export interface ConfirmRequest {
  readonly kind: "confirm";
  /** If present, the member is also to give up its right to take over the claims up to this round, for good. */
  readonly waives?: number | undefined;
  /** If present, the member only looks for this claim in its target. Version 0.5.0 ignores the field. */
  readonly reads?: ClaimPlace | undefined;
}

/**
 * The answer of a member that confirms its leader. A member that has promised to take over answers with an
 * error.
 */
export interface Confirmation {
  /** Whether the member has stored the waiver that was asked for. */
  readonly hasWaived: boolean;
  /** Whether the member has found the claim that it was to read. Undefined if it has not looked. */
  readonly hasFound?: boolean | undefined;
  /** The checksum of the path or URL under which the member reaches the target. */
  readonly setting?: number | undefined;
}

const ids = listOf(whole);
const place = objectOf<ClaimPlace>({ round: whole, number: whole });

/** The shape of a `ClaimHistory`. */
export const claimHistoryShape: Shape<ClaimHistory> = objectOf<ClaimHistory>({
  confirmed: optional(place),
  taken: listOf(claimIdShape),
  parents: listOf(claimIdShape),
  isBidding: optional(flag),
});

/** The shape of a `Grant`. */
export const grantShape: Shape<Grant> = objectOf<Grant>({
  permit: kindOf<SentPermit>({
    denied: objectOf({ kind: oneOf("denied"), cause: oneOf(...denials) }),
    timed: objectOf({
      kind: oneOf("timed"),
      term: whole,
      forMs: optional(whole),
      leaseMs: whole,
      unconfirmed: ids,
    }),
  }),
  writtenRound: whole,
  restoredIndex: whole,
  standing: optional(claimHistoryShape),
  lostClaim: optional(claimIdShape),
});

/** The shape of a `ConfirmRequest`. */
export const confirmShape: Shape<ConfirmRequest> = objectOf<ConfirmRequest>({
  kind: oneOf("confirm"),
  waives: optional(whole),
  reads: optional(place),
});

const confirmation = objectOf<Confirmation>({
  hasWaived: flag,
  hasFound: optional(flag),
  setting: optional(whole),
});

const record = objectOf<LeaseRecord>({
  round: whole,
  named: ids,
  needed: ids,
  home: optional(objectOf({ round: whole, settings: listOf(whole) })),
  closing: optional(objectOf({ id: whole, voters: ids, isMixed: optional(flag) })),
  isMixed: flag,
  terms: listOf(objectOf({ id: text, term: whole, from: whole })),
});

/** Encodes a record, a request for a confirmation, or its answer. */
export function encodeLeaseMessage(
  message: LeaseRecord | ConfirmRequest | Confirmation,
): Uint8Array {
  return encodeUtf8(JSON.stringify(message), Infinity);
}

/** Decodes the lease record in a table of members. Throws `malformed`. */
export function decodeLeaseRecord(bytes: Uint8Array): LeaseRecord {
  return decodeJson(decodeUtf8(bytes), "it", record, refuse);
}

/** Decodes the answer to a `ConfirmRequest`. Throws `malformed`. */
export function decodeConfirmation(bytes: Uint8Array): Confirmation {
  return decodeJson(decodeUtf8(bytes), "it", confirmation, refuse);
}

/** Returns `permit` as it is sent at the time `now`. */
export function sentPermitOf(permit: Permit, now: number): SentPermit | undefined {
  if (permit.kind === "ended") return { kind: "denied", cause: "released" };
  if (permit.kind !== "timed") return permit.kind === "free" ? undefined : permit;
  const { until, leaseUntil, ...rest } = permit;
  const leftMs = (time: number): number => Math.max(0, Math.floor(time - now));
  return {
    forMs: until === Infinity ? undefined : leftMs(until),
    leaseMs: leftMs(leaseUntil),
    ...rest,
  };
}

/** Returns the permit in the answer to a report that was sent at `askedAt`. */
export function receivedPermitOf(sent: SentPermit | undefined, askedAt: number): Permit {
  if (sent?.kind !== "timed") return sent ?? { kind: "free" };
  const { forMs = Infinity, leaseMs, ...rest } = sent;
  return { until: askedAt + forMs, leaseUntil: askedAt + leaseMs, ...rest };
}

function refuse(problem: string): never {
  throw new RaftError("malformed", `a message about the group's lease cannot be read: ${problem}`);
}
