// The socket of a member, from inside its process.
import fs, { chmod, mkdir, readdir, stat, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connectStore } from "@quorate/client";
import { connectInDirectory } from "@quorate/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { until } from "../../node/test/until.ts";
import { control } from "../../server/test/users.ts";
import { type MemberStore, openStore } from "../src/open-store.ts";
import { MemberListener } from "../src/scripts/listener.ts";
import type { ApplicationMember } from "../src/start/here.ts";

const patiently = { timeoutMs: 60_000 };

async function open(dataDir: string, warnings: unknown[] = []): Promise<MemberStore> {
  const onError = (error: unknown): void => void warnings.push(error);
  const store = await openStore({ discover: "local", dataDir, thread: false, onError });
  onTestFinished(() => store.close());
  return store;
}

test("only the owner can reach the socket, which is gone with its store", async () => {
  needs("POSIX files");
  const dataDir = (await SecretFiles.create()).path("data");
  const folder = join(dataDir, ".sockets");
  await mkdir(folder, { recursive: true });
  await chmod(folder, 0o777);
  const store = await open(dataDir);
  expect((await stat(folder)).mode & 0o777).toBe(0o700);
  const { socket, pid } = await connectInDirectory(dataDir);
  const hungUp = new Promise((resolve) => void socket.resume().once("close", resolve));
  expect(pid).toBe(process.pid);
  await store.close();
  await hungUp;
  expect(await readdir(folder)).toEqual([]);
});

longTest("a member gets its socket although its directory came late", async () => {
  const dataDir = (await SecretFiles.create()).path("data");
  using making = vi.spyOn(fs, "mkdir");
  const listener = new MemberListener({ discover: "local", dataDir });
  onTestFinished(() => listener.close());
  await until(
    "the early attempt fails",
    () => making.mock.settledResults.at(-1)?.type === "rejected",
  );
  await mkdir(dataDir);
  await listener.attach({ stopped: new AbortController().signal } as ApplicationMember);
  const { socket, pid } = await connectInDirectory(dataDir);
  socket.destroy();
  expect(pid).toBe(process.pid);
});

test("there is no socket in a folder that leads elsewhere, and the member says so", async () => {
  needs("POSIX files");
  const files = await SecretFiles.create();
  for (const name of ["data", "elsewhere"]) await mkdir(files.path(name));
  await symlink(files.path("elsewhere"), files.path("data/.sockets"));
  const warnings: unknown[] = [];
  await (await open(files.path("data"), warnings)).put("a", 1, patiently);
  expect(warnings.join()).toContain("scripts and commands cannot reach");
  expect(warnings.join()).toContain('"quorate continue" cannot reach');
  expect(await readdir(files.path("elsewhere"))).toEqual([]);
});

test("a socket in a folder that others can write to is not trusted", async () => {
  needs("POSIX files");
  const dataDir = (await SecretFiles.create()).path("data");
  await mkdir(join(dataDir, ".sockets"), { recursive: true });
  await writeFile(join(dataDir, ".sockets", "000000000-1-ab-00000000"), "");
  await chmod(join(dataDir, ".sockets"), 0o777);
  await expect(connectInDirectory(dataDir)).rejects.toThrow("its sockets are not trusted");
});

longTest("the users of the store have the same rights there as at a port", async () => {
  const dataDir = (await SecretFiles.create()).path("data");
  const member = await open(dataDir);
  await member.put("b", 1, patiently);
  await control(member.raw);
  const endpoints = [`dir:${dataDir}`];
  await using nobody = await connectStore({ endpoints });
  await using ann = await connectStore({ endpoints, user: { name: "ann", password: "secret" } });
  await expect(nobody.get("b", patiently)).rejects.toThrow(/log in as one of its users/);
  await ann.put("a/1", 1, patiently);
  await expect(ann.get("b", patiently)).rejects.toMatchObject({ code: "permission_denied" });
});
