import type { Mutant } from "../mutant.ts";
import { withUsers } from "./catchers.ts";

const calls = "packages/store/src/member/calls.ts";
const changes = "packages/store/src/admin/changes.ts";
const rights = "packages/store/src/admin/rights.ts";
const revocation = { property: "LIN" } as const;
const refusal = { property: "LIN" } as const;

/** Bugs by which a change of users and roles does not hold, or takes more than it should. */
export const ruleMutants: readonly Mutant[] = [
  {
    id: "K41-watch-never-reviewed",
    ...revocation,
    ...withUsers,
    patches: [
      { file: "packages/store/src/watches/watcher.ts", find: "this.#review?.();", replace: "" },
    ],
    why: "A watch goes on after its user has lost the right to read.",
  },
  {
    id: "K41-login-outlasts-the-password",
    ...revocation,
    ...withUsers,
    patches: [
      { file: rights, find: "(user?.revision ?? Infinity) > since", replace: "user === undefined" },
    ],
    why: "A login from before a new password, or of a deleted user of the same name, still counts.",
  },
  {
    id: "K41-deleted-user-unlimited",
    ...revocation,
    ...withUsers,
    patches: [
      {
        file: rights,
        find: 'if (user === undefined) throw new AccessError("denied");',
        replace: "if (user === undefined) return { roles: [root] };",
      },
    ],
    why: "A certificate of a user who does not exist meets with no limits.",
  },
  {
    id: "K41-rights-remembered",
    ...revocation,
    ...withUsers,
    patches: [
      { file: rights, find: "known.get(rules)", replace: "known.get(rules.users)" },
      { file: rights, find: "known.set(rules,", replace: "known.set(rules.users," },
    ],
    why: "What a user may do is not worked out again when a role changes.",
  },
  {
    id: "K41-deleted-role-kept",
    ...revocation,
    ...withUsers,
    patches: [{ file: changes, find: "{ roles, users: new Map(users) }", replace: "{ roles }" }],
    why: "The users of a deleted role get the next one of that name.",
  },
  {
    id: "K41-snapshot-opens-the-store",
    ...revocation,
    ...withUsers,
    patches: [
      {
        file: "packages/store/src/format/admin.ts",
        find: "isEnabled: reader.flag(),",
        replace: "isEnabled: reader.flag() && false,",
      },
    ],
    why: "A member that starts from a snapshot, or is sent one, no longer controls access.",
  },
  {
    id: "K42-watch-refused-by-old-rules",
    ...refusal,
    ...withUsers,
    patches: [
      { file: calls, find: "from === 0 || !(error instanceof AccessError)", replace: "true" },
    ],
    why: "A member that is behind refuses a watch for good, since it has yet to hear of the permission.",
  },
  {
    id: "K42-root-ousted",
    ...refusal,
    ...withUsers,
    patches: [{ file: changes, find: "rules.isEnabled && ousts(change)", replace: "false" }],
    why: "The user root is deleted or loses its role, so that nobody can change the rules.",
  },
];
