import {
  type AccessRules,
  type Admin,
  anonymous,
  blankAdmin,
  type StoreMember,
} from "@quorate/store";
import { afterEach, expect, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Logins } from "./logins.ts";
import { passwordQueueCountMax, PasswordThread } from "./password-thread.ts";

const wait = { timeoutMs: 60_000 };
/** Of `secret`, as Go's bcrypt makes it. */
const goHash = "$2a$04$HcN8jvODqs1Bwq6yRfdsl.1WS81TyH9sPo0S6lPUSSJIKmTTqMmRq";
const ann = { user: "ann", since: 3 };

function rules(more: Partial<AccessRules> = {}, passwordHash = goHash, revision = 3): AccessRules {
  const users = new Map([["ann", { passwordHash, roles: [], revision }]]);
  return { isEnabled: true, revision: 5, secret: "one", users, roles: new Map(), ...more };
}

/** A member that has applied `here`, in a group that has `latest`. */
function member(here: AccessRules, latest = here) {
  const store = {
    admin: { ...blankAdmin, access: here },
    administer: vi.fn<StoreMember["administer"]>(),
    readAdmin: vi.fn<() => Promise<Admin>>(async () => ({ ...blankAdmin, access: latest })),
  };
  return { store, logins: new Logins(store) };
}

afterEach(() => void vi.useRealTimers());

test("withPassword accepts the password of its own hashes and of Go's, and no other", async () => {
  const { logins } = member(rules());
  const own = await logins.hashOf("sécret", 4, wait);
  expect(own).toMatch(/^\$2b\$04\$/);
  expect(await logins.withPassword(rules({}, own), "ann", "sécret", wait)).toEqual(ann);
  expect(await logins.withPassword(rules(), "ann", "secret", wait)).toEqual(ann);
  expect(await logins.withPassword(rules(), "ann", "wrong", wait)).toBeUndefined();
  expect(await logins.withPassword(rules(), "bob", "secret", wait)).toBeUndefined();
  for (const hash of [own, "", "secret"]) {
    expect(await logins.withPassword(rules({}, hash), "ann", "secret", wait)).toBeUndefined();
  }
});

test("a name without a password costs a check of its own, as a wrong password does", async () => {
  const access = rules();
  const cat = { passwordHash: undefined, roles: [], revision: 3 };
  const users: AccessRules["users"] = new Map([["cat", cat], ...access.users]);
  const { logins } = member(access);
  const check = (user: string) => logins.withPassword({ ...access, users }, user, "secret", wait);
  await check("ann");
  using run = vi.spyOn(PasswordThread.prototype, "run");
  const names = ["bob", "cat", "dan"];
  expect(await Promise.all(names.map(check))).toEqual(names.map(() => undefined));
  const hash: unknown = expect.stringMatching(/^\$2a\$04\$.{53}$/);
  const task = { password: "secret", hash };
  expect(run.mock.calls).toEqual(names.map(() => [task, wait.timeoutMs]));
});

longTest(
  "a full queue refuses new passwords, but neither a known one nor one that is in it",
  async () => {
    const { logins } = member(rules());
    const check = (password: string) => logins.withPassword(rules(), "ann", password, wait);
    await check("secret");
    const queued = Array.from({ length: passwordQueueCountMax + 1 }, (_, at) => check(`${at}`));
    const [known, shared, beyond] = [check("secret"), check("7"), check("one more")];
    await expect(beyond).rejects.toMatchObject({ code: "busy" });
    expect(await known).toEqual(ann);
    expect(new Set(await Promise.all([...queued, shared]))).toEqual(new Set([undefined]));
  },
);

test("hashOf gives up at its deadline, while the event loop goes on", async () => {
  const hashing = member(rules()).logins.hashOf("secret", 10, { timeoutMs: 1 });
  await expect(hashing).rejects.toMatchObject({ code: "unavailable" });
});

test("another member accepts a token, and catches up only if it may be behind", async () => {
  const token = member(rules()).logins.tokenFor(rules(), "ann", 60_000);
  const behind = [blankAdmin.access, rules({ revision: 4 }), rules({ isEnabled: false })];
  for (const here of [...behind, rules(), rules({ revision: 9 })]) {
    const { store, logins } = member(here, rules());
    expect(await logins.withToken(token, wait)).toEqual(ann);
    expect(store.readAdmin).toHaveBeenCalledTimes(behind.includes(here) ? 1 : 0);
  }
});

test("a token ends with a new password, the user or the secret, and cannot be altered", () => {
  const { store, logins } = member(rules());
  const token = logins.tokenFor(rules(), "ann", 60_000);
  expect(logins.withToken(token, wait)).toEqual(ann);
  expect(logins.withToken(token.replace(".60000.", ".90000."), wait)).toBeUndefined();
  expect(logins.withToken("junk", wait)).toBeUndefined();
  const under = (access: AccessRules) => {
    store.admin = { ...blankAdmin, access: { ...access, revision: 6 } };
    return logins.withToken(token, wait);
  };
  expect(under(rules({}, goHash, 6))).toBeUndefined();
  expect(under(rules({ users: new Map() }))).toBeUndefined();
  expect(under(rules({ secret: "two" }))).toBeUndefined();
  expect(under(rules({ isEnabled: false }))).toBe(anonymous);
});

test("a token ends with a new password in a group that was restored from before the login", () => {
  const token = member(rules()).logins.tokenFor(rules({ revision: 9 }), "ann", 60_000);
  const restored = rules({ revision: 9 }, "another hash", 6);
  expect(member(restored).logins.withToken(token, wait)).toBeUndefined();
});

test("no token counts before there is a secret, which a member catches up for", async () => {
  const imported = rules({ secret: "" });
  const { logins } = member(imported);
  expect(await logins.withToken(logins.tokenFor(imported, "ann", 60_000), wait)).toBeUndefined();
  const filling = member(imported, rules());
  const token = logins.tokenFor(await filling.logins.rulesToSign(wait), "ann", 60_000);
  expect(filling.store.administer.mock.lastCall?.[0].kind).toBe("fill-secret");
  expect(await member(imported, rules()).logins.withToken(token, wait)).toEqual(ann);
});

test("a token lasts for its time to live from its last use at the member", () => {
  vi.useFakeTimers({ toFake: ["Date"] });
  const { logins } = member(rules());
  const token = logins.tokenFor(rules(), "ann", 1000);
  const after = (ms: number) => {
    vi.setSystemTime(Date.now() + ms);
    return logins.withToken(token, wait);
  };
  expect([after(900), after(900)]).toEqual([ann, ann]);
  expect(member(rules()).logins.withToken(token, wait)).toBeUndefined();
  expect(after(1001)).toBeUndefined();
});
