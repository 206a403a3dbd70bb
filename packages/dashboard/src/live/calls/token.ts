import { type ReadonlySignal, signal } from "@preact/signals";

const item = "quorate-token";
const held = signal(stored());

/** The bearer token of this tab; undefined if none was given. */
export const token: ReadonlySignal<string | undefined> = held;

/** Keeps `next` until the tab is closed, or forgets the token. */
export function keepToken(next: string | undefined): void {
  held.value = next;
  try {
    if (next === undefined) sessionStorage.removeItem(item);
    else sessionStorage.setItem(item, next);
  } catch {
    // Where storage is blocked, the token lasts until the page is loaded again.
  }
}

function stored(): string | undefined {
  try {
    return sessionStorage.getItem(item) ?? undefined;
  } catch {
    return undefined;
  }
}
