// Only root can change the owner of a file, and tests run as any user. So the owners are kept in memory.
import fs from "node:fs";
import { onTestFinished, vi } from "vitest";
import { type CallName, poolCalls } from "../src/disk/file-calls.ts";

/** The user ids of files. A file is root's unless it was given to another user. */
interface Owners {
  of(path: string): number;
  set(path: string, uid: number): void;
}

/** A new folder may get the inode of a file that was removed. */
function keyOf(found: fs.Stats): string {
  return `${found.ino} ${found.isDirectory()}`;
}

/** Makes this process seem to be root's until the test ends. The system refuses the call `failing`. */
export function pretendToBeRoot({ failing = [] }: { failing?: readonly CallName[] } = {}): Owners {
  const uids = new Map<string, number>();
  const owners: Owners = {
    of: (path) => uids.get(keyOf(fs.lstatSync(path))) ?? 0,
    set: (path, uid) => void uids.set(keyOf(fs.lstatSync(path)), uid),
  };
  const withOwner = <Found>(found: Found): Found =>
    found instanceof fs.Stats ? Object.assign(found, { uid: uids.get(keyOf(found)) ?? 0 }) : found;
  const call = poolCalls.call.bind(poolCalls);
  const { lstat } = fs.promises;
  const { lstatSync } = fs;
  const spies = [
    vi.spyOn(process, "getuid").mockReturnValue(0),
    vi.spyOn(fs.promises, "lstat").mockImplementation(async (path) => withOwner(await lstat(path))),
    vi.spyOn(fs, "lstatSync").mockImplementation((...args) => withOwner(lstatSync(...args))),
    vi.spyOn(poolCalls, "call").mockImplementation((name, args, done) => {
      if (failing.includes(name)) return done(new Error("EPERM"), undefined);
      if (name === "lchown") return done(null, owners.set(String(args[0]), Number(args[1])));
      if (name === "fchown") {
        return done(null, void uids.set(keyOf(fs.fstatSync(Number(args[0]))), Number(args[1])));
      }
      return call<CallName>(name, args, (error, result) => done(error, withOwner(result)));
    }),
  ];
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
  });
  return owners;
}
