// What instances tell one another, and what they keep in their folders: JSON in UTF-8. Readers ignore fields
// that they do not know. See packages/wire/FORMAT.md.
import {
  type ErrorCode,
  isErrorCode,
  isSafe,
  type LogIndex,
  type NodeId,
  RaftError,
} from "@quorate/core";
import type { InstanceView } from "@quorate/runtime";
import { decodeUtf8, encodeUtf8 } from "@quorate/wire";
import { instanceCountMax } from "./rules/limits.ts";
import type { Card, Founding, Standing } from "./rules/view.ts";

/** A question to the instance at an address. Every one carries the card of the asker. */
export type Question = { readonly card: Card } & (
  | { readonly kind: "look" }
  | { readonly kind: "join"; readonly origin: string }
  | { readonly kind: "found"; readonly founding: Founding }
);

/** The answer to any question. */
export interface Answer {
  readonly card: Card;
  /** The id of the asker in the group of `card`, if it asked to join. */
  readonly id?: NodeId | undefined;
  /** Why it may not join, or the founding is not accepted. */
  readonly refusal?: { readonly code: ErrorCode; readonly reason: string } | undefined;
}

/** What a member tells its leader. */
export interface Report {
  readonly id: NodeId;
  readonly zone: string;
  readonly host: string;
  readonly ageMs: number;
  readonly isCaughtUp: boolean;
  readonly isLeaving: boolean;
  /** Whether it has been told that it may end, and relies on that. */
  readonly mayGo: boolean;
  readonly lasts: boolean;
  /** The checksum of the last roster that it got. */
  readonly checksum: number;
}

/** What the leader knows of the group. */
export interface Roster {
  readonly instances: readonly InstanceView[];
  readonly otherOrigin?: string | undefined;
}

/** The leader's answer to a report. */
export interface Receipt {
  readonly commitIndex: LogIndex;
  /** Whether a leaver may end. */
  readonly mayGo: boolean;
  readonly checksum: number;
  /** Left out if the member has it. */
  readonly roster?: Roster | undefined;
}

/** What the files in the folder of an instance mean. */
export type FolderState =
  /** Any log here was never used. */
  | { readonly kind: "empty" }
  /** The same, but the instance is bound to a founding. */
  | { readonly kind: "accepted"; readonly token: string; readonly founding: Founding }
  /** `origin` is empty if the log did not name one when it was taken over. */
  | { readonly kind: "member"; readonly id: NodeId; readonly origin: string }
  /** The log is being set aside. */
  | { readonly kind: "retiring"; readonly reason: "removed" | "yielded" | "continued" }
  /** A new log is being made from the one that was set aside. */
  | { readonly kind: "continuing" };

/** The longest message, in bytes. */
export const messageBytesMax: number = 128 * 1024;

/** The bytes of any of these. */
export function encodeMessage(
  message: Question | Answer | Report | Receipt | Roster | FolderState,
): Uint8Array {
  return encodeUtf8(JSON.stringify(message), Number.POSITIVE_INFINITY);
}

/** Throws `malformed`, or `unknown_message` for a kind of a later version. */
export function decodeQuestion(bytes: Uint8Array): Question {
  const fields = Fields.parse(bytes);
  const [kind, card] = [fields.text("kind"), cardOf(fields.object("card"))];
  if (kind === "look") return { kind, card };
  if (kind === "join") return { kind, card, origin: fields.text("origin") };
  if (kind === "found") return { kind, card, founding: foundingOf(fields.object("founding")) };
  throw new RaftError("unknown_message", "this version does not know the question");
}

/** Throws `malformed`. */
export function decodeAnswer(bytes: Uint8Array): Answer {
  const fields = Fields.parse(bytes);
  const refusal = fields.has("refusal") ? fields.object("refusal") : undefined;
  const code = refusal?.text("code");
  return {
    card: cardOf(fields.object("card")),
    id: fields.has("id") ? fields.number("id", 1) : undefined,
    refusal: refusal && {
      code: code !== undefined && isErrorCode(code) ? code : "unavailable",
      reason: refusal.text("reason"),
    },
  };
}

/** Throws `malformed`. */
export function decodeReport(bytes: Uint8Array): Report {
  const fields = Fields.parse(bytes);
  return {
    id: fields.number("id", 1),
    zone: fields.text("zone"),
    host: fields.text("host"),
    ageMs: fields.number("ageMs"),
    isCaughtUp: fields.flag("isCaughtUp"),
    isLeaving: fields.flag("isLeaving"),
    mayGo: fields.flag("mayGo"),
    lasts: fields.flag("lasts"),
    checksum: fields.number("checksum"),
  };
}

/** Throws `malformed`. */
export function decodeReceipt(bytes: Uint8Array): Receipt {
  const fields = Fields.parse(bytes);
  const roster = fields.has("roster") ? fields.object("roster") : undefined;
  return {
    commitIndex: fields.number("commitIndex"),
    mayGo: fields.flag("mayGo"),
    checksum: fields.number("checksum"),
    roster: roster && {
      instances: roster.list("instances", (list, place) => instanceOf(list.object(place))),
      otherOrigin: roster.has("otherOrigin") ? roster.text("otherOrigin") : undefined,
    },
  };
}

/** Throws `malformed`. */
export function decodeFolderState(bytes: Uint8Array): FolderState {
  const fields = Fields.parse(bytes);
  const kind = fields.oneOf("kind", ["empty", "accepted", "member", "retiring", "continuing"]);
  if (kind === "member") return { kind, id: fields.number("id", 1), origin: originOf(fields) };
  if (kind === "retiring") {
    return { kind, reason: fields.oneOf("reason", ["removed", "yielded", "continued"]) };
  }
  if (kind !== "accepted") return { kind };
  return { kind, token: fields.text("token"), founding: foundingOf(fields.object("founding")) };
}

function cardOf(fields: Fields): Card {
  return {
    clusterId: fields.text("clusterId"),
    token: fields.text("token"),
    address: fields.text("address"),
    format: fields.number("format"),
    continues: fields.flag("continues"),
    known: fields.list("known", (list, place) => list.text(place)),
    accepted: fields.has("accepted") ? fields.origin("accepted") : undefined,
    member: fields.has("member") ? standingOf(fields.object("member")) : undefined,
  };
}

function standingOf(fields: Fields): Standing {
  const last = fields.object("last");
  return {
    origin: originOf(fields),
    id: fields.number("id", 1),
    last: { term: last.number("term"), index: last.number("index") },
    leader: fields.has("leader") ? fields.text("leader") : undefined,
    leaderlessMs: fields.number("leaderlessMs"),
    confState: fields.has("confState") ? votersOf(fields.object("confState")) : undefined,
  };
}

function votersOf(fields: Fields): Standing["confState"] {
  const idsOf = (name: string): NodeId[] =>
    fields.list(name, (list, place) => list.number(place, 1));
  return { voters: idsOf("voters"), votersOutgoing: idsOf("votersOutgoing") };
}

function originOf(fields: Fields): string {
  return fields.text("origin") === "" ? "" : fields.origin("origin");
}

function foundingOf(fields: Fields): Founding {
  const founders = fields.list("founders", (list, place) => {
    const founder = list.object(place);
    return { token: founder.text("token"), address: founder.text("address") };
  });
  if (founders.length === 0 || founders.length > instanceCountMax) throw malformed("founders");
  return { origin: fields.origin("origin"), founders };
}

function instanceOf(fields: Fields): InstanceView {
  return {
    id: fields.number("id", 1),
    zone: fields.text("zone"),
    host: fields.text("host"),
    health: fields.oneOf("health", ["healthy", "behind", "silent"]),
    isLeaving: fields.flag("isLeaving"),
  };
}

/** An object or a list from outside. Every method throws `malformed` if the field is not what it asks for. */
class Fields {
  readonly #values: ReadonlyMap<string, unknown>;

  constructor(value: unknown, name: string) {
    if (typeof value !== "object" || value === null) throw malformed(name);
    this.#values = new Map(Object.entries(value));
  }

  static parse(bytes: Uint8Array): Fields {
    if (bytes.length > messageBytesMax) throw malformed("length");
    try {
      return new Fields(JSON.parse(decodeUtf8(bytes)), "JSON");
    } catch {
      throw malformed("JSON");
    }
  }

  has(name: string): boolean {
    return this.#values.has(name);
  }

  text(name: string): string {
    const value = this.#values.get(name);
    if (typeof value === "string") return value;
    throw malformed(name);
  }

  origin(name: string): string {
    if (/^[0-9a-f]{32}$/.test(this.text(name))) return this.text(name);
    throw malformed(name);
  }

  oneOf<const Word extends string>(name: string, words: readonly Word[]): Word {
    const word = words.find((each) => each === this.#values.get(name));
    if (word !== undefined) return word;
    throw malformed(name);
  }

  number(name: string, least = 0): number {
    const value = this.#values.get(name);
    if (typeof value === "number" && isSafe(value) && value >= least) return value;
    throw malformed(name);
  }

  flag(name: string): boolean {
    return this.#values.get(name) === true;
  }

  object(name: string): Fields {
    return new Fields(this.#values.get(name), name);
  }

  list<Item>(name: string, read: (list: Fields, place: string) => Item): Item[] {
    const list = this.object(name);
    return [...list.#values.keys()].map((place) => read(list, place));
  }
}

function malformed(name: string): RaftError {
  return new RaftError("malformed", `a message between instances has no valid ${name}`);
}
