import { stat, symlink, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { expect, test } from "vitest";
import { needs } from "../../../../scripts/suite/needs.ts";
import { SecretFiles } from "../../test/secret-files.ts";
import { orTemporary } from "./temporary-directory.ts";

test("a directory that cannot be made is replaced by one of this user's, always the same", async () => {
  needs("POSIX files");
  const files = await SecretFiles.create();
  const parent = dirname(await files.write("file", ""));
  expect(await orTemporary(files.path("data"), parent)).toBe(files.path("data"));
  const impossible = files.path("file/data");
  const temporary = await orTemporary(impossible, parent);
  expect([dirname(temporary), (await stat(temporary)).mode & 0o077]).toEqual([parent, 0]);
  expect(await orTemporary(impossible, parent)).toBe(temporary);
  await rm(temporary, { recursive: true });
  await symlink(files.path("data"), temporary);
  expect(await orTemporary(impossible, parent)).toBe(impossible);
});
