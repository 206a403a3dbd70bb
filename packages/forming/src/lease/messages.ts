// What members exchange and replicate about their lease, as JSON. See packages/wire/FORMAT.md.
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
import type { ClaimId, ClaimPlace, Standing } from "../rules/standing.ts";

/** A permit as a leader sends it, with durations in the place of times. A free permit is not sent. */
export type SentPermit =
  | (Permit & { readonly kind: "denied" })
  | {
      readonly kind: "timed";
      readonly term: Term;
      /** How long the permit lasts. Undefined if it lasts for the whole term. */
      readonly forMs?: number | undefined;
      readonly leaseMs: number;
      readonly unconfirmed: readonly NodeId[];
    };

/** The part of a receipt that concerns the lease. */
export interface Grant {
  readonly permit: SentPermit;
  /** The round of the last claim that the leader has written. It ends the promises for earlier rounds. */
  readonly writtenRound: number;
  /** The member must apply its log up to the last restore before it uses the permit. */
  readonly restoredIndex: LogIndex;
  /** Version 0.5.0 sends neither this field nor the next. */
  readonly standing?: Standing | undefined;
  /** The claim that another group has taken, if the permit says that this one was replaced. */
  readonly lostClaim?: ClaimId | undefined;
}

/** A leader's request that a member confirm it, and perhaps waive its right to all claims up to a round. */
export interface ConfirmRequest {
  readonly kind: "confirm";
  readonly waives?: number | undefined;
  /** If present, the member only looks for this claim in its target. Version 0.5.0 ignores the field. */
  readonly reads?: ClaimPlace | undefined;
}

/** The answer of a member that confirms its leader. One that has a promise answers with an error. */
export interface Confirmation {
  readonly hasWaived: boolean;
  /** Whether the member has found the claim that it was to read. Undefined if it has not looked. */
  readonly hasFound?: boolean | undefined;
  /** The checksum of its setting for the target. */
  readonly setting?: number | undefined;
}

const ids = listOf(whole);
const place = objectOf<ClaimPlace>({ round: whole, number: whole });

/** The shape of a `Standing`. */
export const standingShape: Shape<Standing> = objectOf<Standing>({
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
  standing: optional(standingShape),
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
