// @module-tag long
import { blankAdmin } from "@quorate/store";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { Auth, KV, Lease } from "../src/proto/rpc_pb.ts";
import { type Metadata, text } from "./client.ts";
import { type Group, type Member, startGroup } from "./group.ts";
import { keys, outcomeOf, pair, step, within } from "./shorthand.ts";
import { control, logIn, quickAuth } from "./users.ts";

let group: Group;
let root: Metadata;
let ann: Metadata;

beforeAll(async () => {
  group = await startGroup(sized(1, 3), { server: { auth: quickAuth } });
  await control(group);
  [root, ann] = [await logIn(group, "root"), await logIn(group, "ann")];
});
afterAll(() => group.close());

const denied = "7 permission denied";
const failed = "3 authentication failed, invalid user ID or password";
const invalidToken = "16 invalid auth token";
const mismanaged = "3 invalid auth management";

/** Makes each call in turn, and expects its outcome. */
async function expectOutcomes(cases: readonly [() => Promise<unknown>, string][]): Promise<void> {
  const found = [];
  for (const [call] of cases) found.push(await outcomeOf(call()));
  expect(found).toEqual(cases.map(([, outcome]) => outcome));
}

test("a call needs a valid token, in either field of the metadata", async () => {
  const put = (metadata: Metadata) => () => group.client(KV, metadata).put(pair("a/1"));
  await expectOutcomes([
    [put({}), "3 user name is empty"],
    [put({ token: "junk.5" }), invalidToken],
    [put(ann), "ok"],
    [put({ authorization: `Bearer ${ann["token"]}` }), "ok"],
    [() => logIn(group, "ann", "wrong"), failed],
    [() => logIn(group, "nobody"), failed],
  ]);
});

test("a member that has yet to learn of control calls a token invalid, not its caller nameless", async () => {
  using _behind = vi.spyOn(group.store.raw, "admin", "get").mockReturnValue(blankAdmin);
  const kv = group.client(KV, { token: "junk.5" });
  expect(await outcomeOf(kv.range(keys("a/1")))).toBe(invalidToken);
});

test("the caller is checked before lease 0 is missed, but after the length of a password", async () => {
  const [nobody, hers] = [group.client(Lease), group.client(Lease, ann)];
  const user = { name: "ann", password: "p".repeat(73) };
  const tooLong = "2 bcrypt: password length exceeds 72 bytes";
  const outcomes = [
    () => nobody.leaseTimeToLive({ ID: 0n }),
    () => nobody.leaseRevoke({ ID: 0n }),
    () => hers.leaseRevoke({ ID: 0n }),
    () => group.client(Auth).userAdd(user),
    () => group.client(Auth).userChangePassword(user),
  ].map((call) => outcomeOf(call()));
  const nameless = "3 user name is empty";
  const missing = "5 requested lease not found";
  expect(await Promise.all(outcomes)).toEqual([nameless, nameless, missing, tooLong, tooLong]);
});

test("a range needs a union of permitted ranges, and the role root may do all", async () => {
  const kv = group.client(KV, ann);
  await expectOutcomes([
    [() => kv.range(keys("r", "t")), "ok"],
    [() => kv.range(keys("r", "t0")), denied],
    [() => kv.range(keys("r", "\0")), denied],
    [() => kv.range({ ...keys("w/1"), serializable: true }), denied],
    [() => kv.deleteRange(keys("r")), denied],
    [() => group.client(KV, root).range(keys("\0", "\0")), "ok"],
  ]);
});

test("a write that returns the previous value needs both rights", async () => {
  const kv = group.client(KV, ann);
  await expectOutcomes([
    [() => kv.put(pair("w/1")), "ok"],
    [() => kv.put({ ...pair("w/1"), prevKv: true }), denied],
    [() => kv.deleteRange({ ...within("w"), prevKv: true }), denied],
    [() => kv.put({ ...pair("a/1"), prevKv: true }), "ok"],
  ]);
});

test("a transaction is checked on all branches", async () => {
  const kv = group.client(KV, ann);
  const success = [step.put(pair("a/1"))];
  await expectOutcomes([
    [() => kv.txn({ success }), "ok"],
    [() => kv.txn({ success, failure: [step.txn({ failure: [step.put(pair("r"))] })] }), denied],
    [() => kv.txn({ failure: [step.get(keys("w/1"))] }), denied],
    [() => kv.txn({ success, compare: [keys("w/1")] }), denied],
  ]);
});

test("to attach a key to a lease, or to revoke it, needs the right to write all its keys", async () => {
  const [kv, leases] = [group.client(KV, ann), group.client(Lease, ann)];
  for (const ID of [1n, 2n]) await leases.leaseGrant({ ID, TTL: 600n });
  await group.client(KV, root).put({ ...pair("other"), lease: 1n });
  await expectOutcomes([
    [() => kv.put({ ...pair("a/2"), lease: 1n }), denied],
    [() => leases.leaseRevoke({ ID: 1n }), denied],
    [() => kv.put({ ...pair("a/2"), lease: 2n }), "ok"],
    [() => leases.leaseRevoke({ ID: 2n }), "ok"],
  ]);
});

test("users see themselves and their roles, and only root sees or changes the rest", async () => {
  const auth = group.client(Auth, ann);
  expect((await auth.userGet({ name: "ann" })).roles).toEqual(["team"]);
  const { perm } = await auth.roleGet({ role: "team" });
  const shown = perm.map(({ permType, key, rangeEnd }) => [permType, text(key), text(rangeEnd)]);
  expect(shown.join(" ")).toBe("2,a/,a0 0,r,s 0,s,t 1,w/,w0");
  const { authenticate: _, ...calls } = auth;
  const named = { name: "root", user: "root", role: "root", perm: keys("a"), ...keys("a") };
  for (const [name, call] of Object.entries(calls)) {
    expect(`${name} ${await outcomeOf(call(named))}`).toBe(`${name} ${denied}`);
  }
});

test("changes of the rules are refused with etcd's errors", async () => {
  const auth = group.client(Auth, root);
  const grant = (perm?: ReturnType<typeof keys>) => () =>
    auth.roleGrantPermission({ name: "team", ...(perm && { perm }) });
  const notGranted = "9 permission is not granted to the role";
  await expectOutcomes([
    [() => auth.userAdd({ name: "ann" }), "9 user name already exists"],
    [() => auth.userAdd({ name: "" }), "3 user name is empty"],
    [
      () => auth.userAdd({ name: "x", password: "é".repeat(37) }),
      "2 bcrypt: password length exceeds 72 bytes",
    ],
    [() => auth.userAdd({ name: "x", hashedPassword: "?" }), "3 hashedPassword must be in base64"],
    [() => auth.userGet({ name: "x" }), "9 user name not found"],
    [() => auth.userChangePassword({ name: "x", password: "y" }), "9 user name not found"],
    [() => auth.userDelete({ name: "root" }), mismanaged],
    [() => auth.userRevokeRole({ name: "root", role: "root" }), mismanaged],
    [() => auth.userRevokeRole({ name: "ann", role: "x" }), "9 role is not granted to the user"],
    [() => auth.userGrantRole({ user: "ann", role: "x" }), "9 role name not found"],
    [() => auth.roleAdd({ name: "team" }), "9 role name already exists"],
    [() => auth.roleAdd({ name: "" }), "3 role name is empty"],
    [() => auth.roleGet({ role: "x" }), "9 role name not found"],
    [() => auth.roleDelete({ role: "root" }), mismanaged],
    [grant(), "3 permission not given"],
    [grant(keys("", "\0")), mismanaged],
    [grant(keys("b", "a")), mismanaged],
    [() => auth.roleRevokePermission({ role: "team", ...keys("a/") }), notGranted],
    [() => auth.roleRevokePermission({ role: "team" }), notGranted],
  ]);
});

test("a simple token outlasts changes of roles, but not a new password or its user", async () => {
  const auth = group.client(Auth, root);
  const name = "zoë";
  // As Go's bcrypt has made it of `secret`.
  const hashedPassword = btoa("$2a$04$HcN8jvODqs1Bwq6yRfdsl.1WS81TyH9sPo0S6lPUSSJIKmTTqMmRq");
  await auth.userAdd({ name, hashedPassword });
  await auth.userAdd({ name: "keyed", options: { noPassword: true } });
  expect((await auth.userList()).users).toEqual(["ann", "keyed", "root", name]);
  let zoe = await logIn(group, name);
  const get = () => group.client(KV, zoe).range(keys("a/1"));
  await expectOutcomes([
    [get, denied],
    [() => auth.userGrantRole({ user: name, role: "team" }), "ok"],
    [get, "ok"],
    [() => auth.userChangePassword({ name, password: "new" }), "ok"],
    [get, invalidToken],
    [() => logIn(group, name), failed],
    [async () => (zoe = await logIn(group, name, "new")), "ok"],
    [get, "ok"],
    [() => auth.userDelete({ name }), "ok"],
    [get, invalidToken],
    [
      () => logIn(group, "keyed", ""),
      "2 auth: authentication failed, password was given for no password user",
    ],
  ]);
});

longTest("a member that has missed a user accepts its token as soon as it is back", async () => {
  const [first, , last] = group.members as [Member, Member, Member];
  await last.stop();
  await first.client(Auth, root).userAdd({ name: "late", password: "secret" });
  await first.client(Auth, root).userGrantRole({ user: "late", role: "team" });
  const late = await logIn(first, "late");
  const kv = (await group.restart(3)).client(KV, late);
  expect(await outcomeOf(kv.range({ ...keys("a/1"), serializable: true }))).toBe("ok");
});

test("control is turned on only with a root, and turning it off ends all tokens", async () => {
  const own = await startGroup(1, { server: { auth: quickAuth } });
  onTestFinished(() => own.close());
  const auth = own.client(Auth);
  await expectOutcomes([
    [() => auth.authEnable(), "9 root user does not exist"],
    [() => auth.userAdd({ name: "root", password: "secret" }), "ok"],
    [() => auth.authEnable(), "9 root user does not have root role"],
    [() => logIn(own, "root"), "9 authentication is not enabled"],
    [() => auth.roleAdd({ name: "root" }), "ok"],
    [() => auth.userGrantRole({ user: "root", role: "root" }), "ok"],
    [() => auth.authEnable(), "ok"],
  ]);
  const asRoot = own.client(Auth, await logIn(own, "root"));
  expect(await asRoot.authStatus()).toMatchObject({ enabled: true, authRevision: 4n });
  expect((await asRoot.roleList()).roles).toEqual(["root"]);
  const [all] = (await asRoot.roleGet({ role: "root" })).perm;
  expect([all?.permType, text(all?.key), text(all?.rangeEnd)]).toEqual([2, "", "\0"]);
  await asRoot.authDisable();
  expect(await asRoot.authStatus()).toMatchObject({ enabled: false, authRevision: 5n });
  await auth.authEnable();
  expect(await outcomeOf(asRoot.authStatus())).toBe(invalidToken);
});
