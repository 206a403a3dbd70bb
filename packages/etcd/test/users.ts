import { Auth } from "../src/proto/rpc_pb.ts";
import type { Metadata } from "./client.ts";
import type { Group, Member } from "./group.ts";
import { keys, within } from "./shorthand.ts";

/** Hashes that take no time. */
export const quickAuth = { bcryptCost: 4 } as const;

/**
 * Turns access control on, with the users root and ann, whose password is `secret`. Her role, `team`,
 * may read and write below `a/`, read from `r` to `t` in two parts, and write below `w/`.
 */
export async function control(group: Group): Promise<void> {
  const auth = group.client(Auth);
  for (const name of ["root", "ann"]) await auth.userAdd({ name, password: "secret" });
  await auth.roleAdd({ name: "team" });
  const permissions = [
    { permType: 2, ...within("a") },
    { permType: 0, ...keys("r", "s") },
    { permType: 0, ...keys("s", "t") },
    { permType: 1, ...within("w") },
  ] as const;
  for (const perm of permissions) await auth.roleGrantPermission({ name: "team", perm });
  await auth.userGrantRole({ user: "ann", role: "team" });
  await auth.userGrantRole({ user: "root", role: "root" });
  await auth.authEnable();
}

/** The metadata of a user who has logged in. */
export async function logIn(
  at: Pick<Member, "client">,
  name: string,
  password = "secret",
): Promise<Metadata> {
  return { token: (await at.client(Auth).authenticate({ name, password })).token };
}
