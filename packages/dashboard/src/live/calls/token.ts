import { type ReadonlySignal, type Signal, signal } from "@preact/signals";

const held = { token: signal(stored("token")), login: signal(stored("login")) };

/** The bearer token of this tab; undefined if none was given. */
export const token: ReadonlySignal<string | undefined> = held.token;

/** The token of the user who has logged in here, if one has. The password is not kept. */
export const login: ReadonlySignal<string | undefined> = held.login;

/** How often a token has been entered, so that the same one can be tried again. */
export const entryCount: Signal<number> = signal(0);

/** How often the viewer has left, by forgetting a token. Nothing that the page has shown outlasts that. */
export const leaveCount: Signal<number> = signal(0);

/** Keeps `next` until the tab is closed, or forgets the token of this `kind`. */
export function keepToken(next: string | undefined, kind: "token" | "login" = "token"): void {
  held[kind].value = next;
  try {
    if (next === undefined) sessionStorage.removeItem(`quorate-${kind}`);
    else sessionStorage.setItem(`quorate-${kind}`, next);
  } catch {
    // Where storage is blocked, the token lasts until the page is loaded again.
  }
}

function stored(kind: string): string | undefined {
  try {
    return sessionStorage.getItem(`quorate-${kind}`) ?? undefined;
  } catch {
    return undefined;
  }
}
