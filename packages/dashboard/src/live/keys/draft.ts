import { type ReadonlySignal, signal } from "@preact/signals";
import { leaveCount } from "../calls/token.ts";
import type { Bytes } from "./bytes.ts";
import { bytesOf, plainText, spelledValue, type Typed, typedKey } from "./escapes.ts";
import type { Entry, Unanswered } from "./store.ts";

/** A value that is being written. */
export interface Draft extends Typed {
  readonly key: Typed;
  /** What it began with; undefined for a new key. */
  readonly base: Entry | undefined;
  readonly unanswered: Unanswered;
}

const held = signal<Draft | undefined>(undefined);

/** The one draft of the tab. It outlasts the view, so that looking elsewhere does not lose it. */
export const draft: ReadonlySignal<Draft | undefined> = held;

/** Replaces the draft, or ends it. While there is one, the browser asks before it leaves the page. */
export function keepDraft(next: Draft | undefined): void {
  held.value = next;
  if (next === undefined) removeEventListener("beforeunload", askFirst);
  else addEventListener("beforeunload", askFirst);
}

leaveCount.subscribe(() => held.peek() && keepDraft(undefined));

function askFirst(event: Event): void {
  event.preventDefault();
}

/** An empty draft of a new key, whose name begins as `prefix`. */
export function newDraft(prefix: Bytes): Draft {
  const unanswered = { current: undefined };
  return { key: typedKey(prefix), text: "", isSpelled: false, base: undefined, unanswered };
}

/** A draft that stands for exactly the value of `base`. */
export function draftOf(base: Entry): Draft {
  const plain = plainText(base.value);
  const text = plain ?? spelledValue(base.value);
  return { ...newDraft(base.key), text, isSpelled: plain === undefined, base };
}

/**
 * Switches a draft between plain text and text with escapes, keeping its bytes. Returns undefined
 * if the bytes cannot be shown as plain text.
 */
export function respelled(before: Draft): Draft | undefined {
  const text = (before.isSpelled ? plainText : spelledValue)(bytesOf(before));
  return text === undefined ? undefined : { ...before, text, isSpelled: !before.isSpelled };
}
