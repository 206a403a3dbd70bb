import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { decodeJwt, SignJWT, UnsecuredJWT } from "jose";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { openJwts } from "../src/auth/jwt.ts";
import { parseTokenKind } from "../src/auth/options.ts";
import { Auth, KV } from "../src/proto/rpc_pb.ts";
import type { Metadata } from "./client.ts";
import { startGroup } from "./group.ts";
import { outcomeOf, pair } from "./shorthand.ts";
import { control, logIn, quickAuth } from "./users.ts";

const curve = (namedCurve: string) => generateKeyPairSync("ec", { namedCurve });
const keys = curve("P-256");

/** The options that name the files of `pair`. */
async function saved({ privateKey, publicKey }: Record<"privateKey" | "publicKey", KeyObject>) {
  const files = await SecretFiles.create();
  const format = "pem";
  return {
    secret: `priv-key=${await files.write("key", privateKey.export({ type: "pkcs8", format }))}`,
    shown: `pub-key=${await files.write("pub", publicKey.export({ type: "spki", format }))}`,
  };
}

const open = async (text: string) =>
  openJwts(parseTokenKind(`jwt,${text}`) ?? expect.unreachable());

test("a token carries the revision of the rules, and a change has its client log in again", async () => {
  const token = `jwt,sign-method=ES256,${(await saved(keys)).secret},ttl=1h30m`;
  const group = await startGroup(1, { server: { auth: { ...quickAuth, token } } });
  onTestFinished(() => group.close());
  await control(group);
  const [root, ann] = [await logIn(group, "root"), await logIn(group, "ann")];
  const put = (metadata: Metadata) => outcomeOf(group.client(KV, metadata).put(pair("a/1")));
  const { revision } = group.store.raw.admin.access;
  const { exp = 0, ...claims } = decodeJwt(ann["token"] ?? "");
  expect(claims).toEqual({ username: "ann", revision });
  expect(exp - Date.now() / 1000).toBeCloseTo(5400, -3);
  expect(await put(ann)).toBe("ok");

  const auth = group.client(Auth, root);
  await auth.roleAdd({ name: "one" });
  expect(await put(ann)).toBe("3 revision of auth store is old");
  expect(await put(await logIn(group, "ann"))).toBe("ok");
  // The rules themselves may be changed with an old token, but not after a new password.
  await auth.userChangePassword({ name: "root", password: "new" });
  expect(await outcomeOf(auth.roleAdd({ name: "two" }))).toBe("16 invalid auth token");

  const own = { username: "ann", revision: revision + 2 };
  const signed = (payload: typeof own & { exp?: number }, key = keys.privateKey) =>
    new SignJWT(payload).setProtectedHeader({ alg: "ES256" }).sign(key);
  expect(await put({ token: await signed(own) })).toBe("ok");
  for (const bad of [
    await signed({ ...own, exp: 1 }),
    await signed(own, curve("P-256").privateKey),
    new UnsecuredJWT(own).encode(),
    "junk",
  ]) {
    expect(await put({ token: bad })).toBe("16 invalid auth token");
  }
});

longTest("every family of methods signs what it accepts, until the token expires", async () => {
  const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const pairs = {
    RS256: rsa,
    PS384: rsa,
    ES512: curve("P-521"),
    HS256: keys,
    EdDSA: generateKeyPairSync("ed25519"),
  };
  vi.useFakeTimers({ toFake: ["Date"] });
  onTestFinished(() => void vi.useRealTimers());
  for (const [method, its] of Object.entries(pairs)) {
    const { secret, shown } = await saved(its);
    const jwts = await open(`sign-method=${method},${secret},${shown}`);
    const token = await jwts.sign("ann", 7);
    expect(await jwts.claimsOf(token)).toMatchObject({ username: "ann", revision: 7 });
    vi.setSystemTime(Date.now() + 300_000);
    expect(await jwts.claimsOf(token)).toBeUndefined();
  }
});

test("a public key alone only checks tokens, and unusable settings are refused", async () => {
  const { secret, shown } = await saved(keys);
  const checking = await open(`sign-method=ES256,${shown}`);
  const token = await (await open(`sign-method=ES256,${secret}`)).sign("ann", 7);
  expect(await checking.claimsOf(token)).toMatchObject({ username: "ann" });
  await expect(checking.sign("ann", 7)).rejects.toThrow("verify-only key");
  for (const [text, reason] of [
    [secret, "needs a sign-method"],
    [`sign-method=none,${secret}`, "needs a sign-method"],
    ["sign-method=ES256", "give priv-key"],
    [`sign-method=HS256,${shown}`, "must hold a secret"],
    [`sign-method=RS256,${secret}`, "with RS256 cannot be used"],
    [`sign-method=ES256,${secret},${(await saved(curve("P-256"))).shown}`, "is not that of"],
    [`sign-method=ES256,${secret},ttl=5`, "must be a time"],
    [`sign-method=ES256,${secret},${secret}`, "once for each"],
  ] as const) {
    await expect(open(text)).rejects.toThrow(reason);
  }
});

test.for(["utf8", "utf16le"] as const)(
  "keys are read in %s, with CR line ends",
  async (encoding) => {
    const files = await SecretFiles.create();
    const write = (name: string, pem: string | Buffer): Promise<string> =>
      files.write(name, Buffer.from(`\ufeff${String(pem).replaceAll("\n", "\r")}`, encoding));
    const secret = await write("key", keys.privateKey.export({ type: "sec1", format: "pem" }));
    const shown = await write("pub", keys.publicKey.export({ type: "spki", format: "pem" }));
    await expect(
      open(`sign-method=ES256,priv-key=${secret},pub-key=${shown}`),
    ).resolves.toBeDefined();
  },
);
