import { type ReadonlySignal, type Signal, signal } from "@preact/signals";

const held = { token: signal(stored("token")), login: signal(stored("login")) };

/** The bearer token of this tab; undefined if none was given. */
export const token: ReadonlySignal<string | undefined> = held.token;

/** The token of the user who has logged in here, if one has. The password is not kept. */
export const login: ReadonlySignal<string | undefined> = held.login;

/** Raise this to make the page ask again who its viewer is, as after a token was entered or refused. */
export const checkCount: Signal<number> = signal(0);

/**
 * How often a login has ended. The live view is built anew each time, and whoever keeps something of a
 * viewer's outside that view subscribes to this, and drops it.
 */
export const leaveCount: Signal<number> = signal(0);

/** Whether a user of the store has been logged in here, and is no longer. */
export const hasLoginEnded: Signal<boolean> = signal(false);

/** The user to whom the page shows data: empty if the store has no users, and undefined for nobody. */
let viewer: string | undefined;

/** Notes whom the server takes the viewer for. If that is no longer the same one, the login has ended. */
export function noteViewer(user: string | undefined): void {
  if (viewer !== undefined && viewer !== user) leave("login");
  viewer = user;
}

/**
 * Ends the login, forgets the token too if `kind` says so, and clears all that the viewer has seen or typed.
 * Every end of a login comes here, whatever has caused it.
 */
export function leave(kind: "token" | "login"): void {
  viewer = undefined;
  hasLoginEnded.value = login.peek() !== undefined;
  keepToken(undefined, "login");
  keepToken(undefined, kind);
  // What follows the name of the tab names keys, jobs and groups.
  const [, tab] = /^(#(?:live|jobs|locks|keys))&/.exec(location.hash) ?? [];
  if (tab !== undefined) location.replace(location.href.replace(/#.*/, tab));
  leaveCount.value += 1;
}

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
