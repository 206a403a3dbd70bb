// What the default store and `schedule` do differently under Next.js.
import { CloseHooks, type HookedRawStore, type Store } from "@quorate/coordinate";
import { environmentVariable, guestStore } from "@quorate/node";
import { onError } from "./shared.ts";
import { misconfigured } from "./variables.ts";

/** Whether this is the server of `next dev`, which evaluates an edited module again, but not the library. */
export function isReloading(): boolean {
  return (
    process.title.startsWith("next-server") && environmentVariable("NODE_ENV") === "development"
  );
}

/**
 * Whether this process is part of `next build`, which loads an application's modules in several processes.
 * None may become a member or run a job, and the variables may be set only where the application runs.
 */
export function isBuilding(): boolean {
  return environmentVariable("NEXT_PHASE") === "phase-production-build";
}

/** A store that a module can keep, but whose calls reject: an empty one would put wrong data into pages. */
export function absentStore(): Store {
  const closeHooks = new CloseHooks(() => {});
  const raw: HookedRawStore = {
    range: refuse,
    scan: () => ({ [Symbol.asyncIterator]: () => ({ next: refuse }) }),
    write: refuse,
    increment: refuse,
    watch: refuse,
    compact: refuse,
    limitHistory: refuse,
    grant: refuse,
    renew: refuse,
    revoke: refuse,
    lease: refuse,
    leases: refuse,
    closeHooks,
    close: closeHooks.close,
  };
  return guestStore(raw, { warn: onError });
}

function refuse(): Promise<never> {
  return Promise.reject(
    misconfigured(
      'there is no store during "next build": use the store only while serving a request, and in a ' +
        'page after "await connection()" of next/server',
    ),
  );
}
