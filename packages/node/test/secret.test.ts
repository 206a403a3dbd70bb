import { X509Certificate } from "node:crypto";
import { mkdir, symlink } from "node:fs/promises";
import { describe, expect, test } from "vitest";
import { needs } from "../../../scripts/suite/needs.ts";
import { tlsOfSecrets } from "../src/tls/secret.ts";
import { secretsIn, type SecretSource } from "../src/tls/secret-text.ts";
import { SecretFiles } from "./secret-files.ts";

const one = "0123456789abcdef".repeat(4);
const other = "q83vEjRWeJq8/3hWNBL+3LqYdlQyEAEjRWeJq83vASM=";

function refusalOf(source: SecretSource): string {
  try {
    return `accepted ${secretsIn(source).length}`;
  } catch (error) {
    expect(error).toMatchObject({ code: "invalid_options" });
    expect(error).not.toHaveProperty("cause");
    expect(String(error)).not.toMatch(/0123456789|q83v/);
    return String(error);
  }
}

describe("a secret", () => {
  // Instances of every version must trust one another.
  test("yields the same authority for ever", () => {
    const { ca } = tlsOfSecrets(one);
    const authority = new X509Certificate(typeof ca === "string" ? ca : "");
    const point = authority.publicKey.export({ type: "spki", format: "der" }).subarray(-65);
    expect([authority.subject, point.toString("hex")]).toEqual([
      "CN=quorate d55b674c8f64bc18",
      "0448ea84d2d677fb3ed19293a3e69fd7518b90d2461d302806ad8264979367346b" +
        "1fc0fda19568666fa5e6a79d904330c2c2c444d498d6b889b76e6013be9db8cd",
    ]);
  });

  test.for([
    [[one, other]],
    [`${one},${other}`],
    [` ${one} , ${other}\n`],
    [`"${one},${other}"`],
    [`'${one}' '${other}'`],
  ] as const)("and its successor are read from %j", ([source]) => {
    expect(secretsIn(source)).toEqual([one, other]);
  });

  test.for([
    ["without a line end", Buffer.from(one)],
    ["with a mark and CRLF", Buffer.from(`\uFEFF${one}\r\n`)],
    ["in UTF-16", Buffer.from(`\uFEFF${one}\r\n`, "utf16le")],
    ["in UTF-16BE", Buffer.from(`\uFEFF${one}\n`, "utf16le").swap16()],
    ["below a comment", Buffer.from(`# für die App\n\n${one}\n`)],
  ] as const)("is read from a file %s", async ([, content]) => {
    const files = await SecretFiles.create();
    expect(secretsIn({ file: await files.write("secret", content) })).toEqual([one]);
  });

  test.for([
    [`#${other}\n${one}\n`, /begins with #/],
    [`${one} #${other}`, /begins with #/],
    [`QUORATE_SECRET=${one}\n`, /NAME=/],
    [`export secret="${one}"\n`, /NAME=/],
  ] as const)("is refused in a file that can be read in two ways: %#", async ([text, message]) => {
    const files = await SecretFiles.create();
    expect(refusalOf({ file: await files.write("secret", text) })).toMatch(message);
  });

  test.for([
    `a#${one}`,
    `x7=${one}`,
    other,
    `${one.toUpperCase().slice(10)}==`,
    `"#${one}"`,
    `'KEY=${one}'`,
  ])("keeps its # and its = in a file: %s", async (text) => {
    const file = await (await SecretFiles.create()).write("secret", text);
    expect(secretsIn({ file })).toEqual([text.replaceAll(/["']/g, "")]);
  });

  test("is read through the links of a mount, which is no file itself", async () => {
    needs("POSIX files");
    const files = await SecretFiles.create();
    await mkdir(files.path("..2026"));
    await files.write("..2026/quorate", one);
    await symlink("..2026", files.path("..data"));
    await symlink("..data/quorate", files.path("quorate"));
    expect(secretsIn({ file: files.path("quorate") })).toEqual([one]);
    expect(refusalOf({ file: files.path("") })).toMatch(/that is a directory/);
  });

  test.for([
    ["", /is empty/],
    [one.slice(0, 31), /needs 32 random characters\./],
    ["ab".repeat(32), /too easy to guess/],
    [`${one}\n${other.slice(0, 24)}`, /without commas, spaces or line breaks/],
    [[one, other, one], /got 3/],
    ["${QUORATE_SECRET_OF_THE_PRODUCTION_SYSTEM}", /not expanded/],
    [{ file: one }, /QUORATE_SECRET_FILE\): there is no such file/],
  ] as const)("is refused, and not quoted: %j", ([source, message]) => {
    expect(refusalOf(source)).toMatch(message);
  });

  test("is not the name of its file, nor what a wrong file holds", async () => {
    const files = await SecretFiles.create();
    const refusalOfFile = async (content: string | Buffer): Promise<string> =>
      refusalOf({ file: await files.write("secret", content) });
    expect(await refusalOfFile(Buffer.from(one, "hex"))).toMatch(/printable ASCII/);
    expect(await refusalOfFile(one.repeat(200))).toMatch(/too long/);
    expect(refusalOf(files.path("secret"))).toMatch(/give that as QUORATE_SECRET_FILE/);
  });
});
