import { Logins } from "@quorate/node";
import { type AdminChange, prefixRange, type StoreMember } from "@quorate/store";

/**
 * Turns access control on, with the users root, ann and bob, who all have the password `secret`. ann may read
 * and write below `a/`, and write below `w/`; bob may do nothing.
 */
export async function control(member: StoreMember): Promise<void> {
  const passwordHash = await new Logins(member).hashOf("secret", 4, { timeoutMs: 60_000 });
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
