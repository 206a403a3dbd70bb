// Typed state and stores are given only a replica, and refuse a command that is too large before they encode it.
import { RaftError } from "@quorate/core";

/** The symbol is registered, since another loaded instance of the library may have started the replica. */
const key = Symbol.for("quorate.commandBytesMax");

/** Notes the option `raft.commandBytesMax` on a replica. */
export function setCommandBytesMax(replica: object, bytesMax: number): void {
  Object.defineProperty(replica, key, { value: bytesMax });
}

/** Returns the size of the largest command that `replica` takes, in bytes, or `Infinity` if that is not noted. */
export function commandBytesMaxOf(replica: object): number {
  const bytesMax: unknown = Reflect.get(replica, key);
  return typeof bytesMax === "number" ? bytesMax : Infinity;
}

/** Throws `too_large` for a command that is known to have at least `bytes`, if those are too many. */
export function checkCommandBytes(bytes: number, bytesMax: number): void {
  if (bytes > bytesMax) {
    const message = `a command must have at most ${bytesMax} bytes: got ${bytes} or more`;
    throw new RaftError("too_large", message);
  }
}
