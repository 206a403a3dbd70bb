// Loaded before a program, this turns its syncs of SQLite's `-wal` files into nothing. The log is still synced.
import { readlinkSync } from "node:fs";
import { open } from "node:fs/promises";

await using file = await open(import.meta.filename);
const prototype = Object.getPrototypeOf(file);
for (const name of ["sync", "datasync"]) {
  const real = prototype[name];
  prototype[name] = async function () {
    if (!readlinkSync(`/proc/self/fd/${this.fd}`).endsWith(".sqlite-wal")) await real.call(this);
  };
}
