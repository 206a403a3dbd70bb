import { ApiError, Client, type ClientCredentials } from "@quorate/client";
import { expect, onTestFinished, test, vi } from "vitest";
import { Authority } from "../../node/test/certificates.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { HttpFixture } from "../../server/test/http-fixture.ts";
import { readCredentials } from "../src/shell/credentials.ts";
import { runHere } from "./run-here.ts";

test("credentials that no request could use are refused at once", async () => {
  const files = await SecretFiles.create();
  const authority = await Authority.create();
  const one = await files.writeCertified("one", await authority.issue("one"));
  const other = await files.writeCertified("other", await authority.issue("other"));
  expect(readCredentials(one).tls?.cert).toContain("BEGIN CERTIFICATE");
  expect(() => readCredentials({ ...one, key: other.key })).toThrow(
    "the certificate cannot be used with its key: ",
  );

  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("QUORATE_TOKEN", "a token");
  expect(readCredentials({}).token).toBe("a token");
  vi.stubEnv("QUORATE_TOKEN", "one line\nand another");
  expect(() => readCredentials({})).toThrow("the token has characters that no token may have");
});

test("files of credentials are read as Windows saves them, and named if they cannot be", async () => {
  const files = await SecretFiles.create();
  const authority = await Authority.create();
  const { cert, key } = await authority.issue("one");
  const wide = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, "utf16le");
  const token = "a-token-for-everything";
  const credentials = readCredentials({
    ca: await files.write("ca.pem", wide(authority.ca)),
    cert: await files.write("cert.pem", wide(cert)),
    key: await files.write("key.pem", wide(key)),
    tokenFile: await files.write("tokens", `\uFEFF${token}\r\n`),
  });
  expect(credentials.token).toBe(token);

  const tokenFile = await files.write("wide-tokens", wide(token));
  const http = await HttpFixture.start({ tokenFile, tls: { ca: authority.ca, cert, key } });
  onTestFinished(() => http.close());
  const endpoints = [`https://localhost:${http.port}`];
  const tls = { ca: wide(authority.ca), cert: wide(cert), key: wide(key) };
  for (const each of [credentials, { token, tls }]) {
    const client = new Client({ endpoints, ...each });
    expect((await client.get(Buffer.from("a"))).value).toBe(undefined);
    client.close();
  }

  const empty = await files.write("empty.pem", "");
  expect(() => readCredentials({ ca: empty })).toThrow(`${empty} holds no certificate in PEM`);
  expect(() => new Client({ endpoints, tls: { ca: "none" } })).toThrow(
    "tls.ca holds no certificate in PEM",
  );
});

test("an option or variable without a value is named", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("QUORATE_CA", "");
  const refused = await runHere(["get", "a"]);
  expect([refused.exit.status, refused.stderr]).toEqual([
    2,
    expect.stringContaining("QUORATE_CA is empty"),
  ]);
  const { stderr } = await runHere(["get", "a", "--ca", "a", "--token-file", ""]);
  expect(stderr).toContain("--token-file is empty");
  vi.stubEnv("QUORATE_ENDPOINTS", "");
  expect((await runHere(["get", "a"])).stderr).toContain("QUORATE_ENDPOINTS");
});

test("Client refuses what no request could use when it is created", async () => {
  const authority = await Authority.create();
  const [one, other] = await Promise.all([authority.issue("one"), authority.issue("other")]);
  const create = (credentials: ClientCredentials): void =>
    new Client({ endpoints: ["https://127.0.0.1:1"], ...credentials }).close();
  create({ token: "a token", tls: { ca: authority.ca, ...one } });
  for (const [credentials, message] of [
    [{ token: "from a file\n" }, "the token has characters that no token may have"],
    [{ tls: { cert: one.cert } }, "a certificate and its key must be given together"],
    [{ tls: { ...one, key: other.key } }, "the certificate cannot be used with its key: "],
    [{ tls: { ca: "nonsense" } }, "tls.ca"],
  ] as const) {
    expect(() => create(credentials)).toThrow(ApiError);
    expect(() => create(credentials)).toThrow(message);
  }
});
