import { type AdminChange, prefixRange, type StoreMember } from "@quorate/store";

/** Of `secret`, at the lowest cost. */
const passwordHash = "$2a$04$HcN8jvODqs1Bwq6yRfdsl.1WS81TyH9sPo0S6lPUSSJIKmTTqMmRq";

/**
 * Turns access control on, with the users root, ann and bob, who all have the password `secret`. ann may read
 * and write below `a/`, and write below `w/`; bob may do nothing.
 */
export async function control(member: StoreMember): Promise<void> {
  const changes: AdminChange[] = [
    ...["root", "ann", "bob"].map((user) => ({ kind: "add-user", user, passwordHash }) as const),
    { kind: "grant-role", user: "root", role: "root" },
    { kind: "add-role", role: "a" },
    { kind: "permit", role: "a", permission: { ...prefixRange("a/"), may: "both" } },
    { kind: "permit", role: "a", permission: { ...prefixRange("w/"), may: "write" } },
    { kind: "grant-role", user: "ann", role: "a" },
    { kind: "enable", secret: "a secret of the rules" },
  ];
  await Promise.all(changes.map((change) => member.administer(change)));
}
