import type { Mutant } from "../mutant.ts";
import { simulated } from "./catchers.ts";

const claim = "packages/coordinate/src/locks/claim.ts";
const queues = "packages/coordinate/src/locks/queues.ts";
const queueWindow = "packages/coordinate/src/locks/queue-window.ts";
const semaphore = { level: "unit", tests: ["packages/coordinate/test/semaphore.test.ts"] } as const;
const restored = { level: "unit", tests: ["packages/coordinate/test/restore.test.ts"] } as const;

/** Bugs in locks and leaders. */
export const lockMutants: readonly Mutant[] = [
  {
    id: "K28-waiter-passes-the-holder",
    property: "LIN",
    ...simulated,
    patches: [{ file: queueWindow, find: "++olderCount >=", replace: "++olderCount >" }],
    why: "A waiter miscounts those ahead of it, and holds the lock beside them.",
  },
  {
    id: "K28-window-taken-for-the-whole-queue",
    property: "LIN",
    ...semaphore,
    patches: [{ file: queueWindow, find: "!older.more", replace: "true" }],
    why: "When the waiters just ahead give up, the next one overlooks the holders that it has never read.",
  },
  {
    id: "K28-watch-vouches-for-the-own-key",
    property: "LIN",
    ...semaphore,
    patches: [{ file: queues, find: "turn.admit(isFromRead);", replace: "turn.admit(true);" }],
    why: "A waiter whose watch lags takes the lock after its own key is gone, beside the next holder.",
  },
  {
    id: "K28-signal-waits-for-its-timer",
    property: "LIN",
    level: "unit",
    tests: ["packages/coordinate/test/locks.test.ts"],
    patches: [{ file: claim, find: "() => void shared.lease.signal", replace: "" }],
    why: "A holder that was paused believes in its lock until a timer has run.",
  },
  {
    id: "K29-restore-ignores-the-time",
    property: "LIN",
    ...restored,
    patches: [
      {
        file: "packages/store/src/machine/applier.ts",
        find: "bumpedRevision(keptRevision, wallMs)",
        replace: "bumpedRevision(keptRevision, 0 * wallMs)",
      },
    ],
    why: "A restore adds a fixed step to the revision, so two restores of one backup give the same fences.",
  },
  {
    id: "K29-served-before-the-bump",
    property: "LIN",
    level: "unit",
    tests: ["packages/store/test/bump.test.ts"],
    patches: [
      { file: "packages/store/src/member/views.ts", find: " && !this.#bumper.isDue", replace: "" },
    ],
    why: "A restored group serves calls before its revision is bumped.",
  },
  {
    id: "K30-restored-lease-renewed",
    property: "LIVE",
    ...restored,
    patches: [
      {
        file: "packages/store/src/member/calls.ts",
        find: "(restore !== undefined)",
        replace: "(false)",
      },
    ],
    why: "A lock that a restore brings back stays on a lease that its process goes on renewing.",
  },
  {
    id: "K29-fence-counted-by-each-store",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: "packages/coordinate/src/locks/tenure.ts",
        find: "fence: revision",
        replace: "fence: Number.parseInt(key.slice(-9), 36)",
      },
    ],
    why: "Fences grow only within one process.",
  },
  {
    id: "K30-waiter-leaves-its-key",
    property: "LIVE",
    ...simulated,
    patches: [{ file: claim, find: "await this.#putting?.catch(ignoreError);", replace: "" }],
    why: "A caller that gives up while its put is on the way keeps everybody out.",
  },
  {
    id: "K30-late-put-passes-the-gate",
    property: "LIVE",
    level: "unit",
    tests: ["packages/coordinate/test/locks.test.ts"],
    patches: [
      {
        file: claim,
        find: '{ kind: "put", key: gate, value: "null", lease: lease.id }, remove]',
        replace: "remove]",
      },
    ],
    why: "A put without an answer lands after its delete, and stays as long as the lease.",
  },
];
