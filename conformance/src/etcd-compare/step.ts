/** A value of JSON. */
export type Json = string | number | boolean | null | undefined | readonly Json[] | Message;

/** A message of the API as its JSON gateway spells it: bytes in base64, 64-bit numbers as text. */
export interface Message {
  readonly [field: string]: Json;
}

/** Where a step goes, and in whose name. */
interface Address {
  /** Which member is asked, modulo the size of the group. */
  readonly member: number;
  /** Sends the latest token that this server gave to this user, if any. */
  readonly user?: string | undefined;
  /** Sends this as the token. */
  readonly token?: string | undefined;
}

/** One request. Of a stream, only the first answer counts. */
export interface CallStep extends Address {
  readonly kind: "call";
  /** Such as `Range`. No two services have a method of the same name. */
  readonly method: string;
  readonly request: Message;
  readonly isJson: boolean;
}

/** Something done with one of the streams of watches. The step that finds it closed opens it. */
export interface WatchStep extends Address {
  readonly kind: "watch";
  readonly stream: number;
  /** All but `create` first wait for everything that the stream owes, which is part of their outcome. */
  readonly action: "create" | "cancel" | "settle" | "close";
  readonly request: Message;
}

/** What both servers are asked. */
export type Step = CallStep | WatchStep;

/** What came of a step. */
export interface Outcome extends Message {
  readonly answer?: Message;
  readonly error?: Message;
  /** The status of HTTP, from the gateway. */
  readonly status?: number;
  /** The last words of a server that has ended. */
  readonly crash?: string;
}

/** Whether `value` has fields. */
export function isMessage(value: unknown): value is Message {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** `value` if it is a message, and otherwise one without fields. */
export function messageOf(value: unknown): Message {
  return isMessage(value) ? value : {};
}

/** The elements of a repeated field. */
export function listOf(value: Json): readonly Json[] {
  return typeof value === "object" && value !== null && !isMessage(value) ? value : [];
}

/** The text of a field, or of a number; empty if it is absent. */
export function textOf(value: Json): string {
  return typeof value === "string" || typeof value === "number" ? String(value) : "";
}

/** The revision in the header of an answer; 0 if there is none. */
export function revisionOf(answer: Json): number {
  return Number(textOf(messageOf(messageOf(answer)["header"])["revision"]));
}

/** The field for these bytes, given as one character each. */
export function bytes(latin1: string): string {
  return Buffer.from(latin1, "latin1").toString("base64");
}

/** The bytes of a field, as one character each. */
export function latin1Of(value: Json): string {
  return Buffer.from(textOf(value), "base64").toString("latin1");
}

/** One line for people to read: keys and values are decoded, and long ones cut short. */
export function show(value: Step | Json): string {
  return JSON.stringify(value, (field, each: unknown) => {
    if (typeof each !== "string" || !["key", "range_end", "value"].includes(field)) return each;
    const text = latin1Of(each);
    return text.length > 60 ? `${text.slice(0, 8)}… (${text.length} bytes)` : text;
  });
}
