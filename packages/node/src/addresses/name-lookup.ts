import { ADDRCONFIG, promises as dns } from "node:dns";
import type { LookupFunction } from "node:net";
import { asError } from "@quorate/core";
import { Names } from "@quorate/runtime";
import { NodeClock } from "../system/clock.ts";

/**
 * Creates a `lookup` function for connections. The function asks the system's resolver, and keeps
 * an answer that comes too late for one attempt to connect, so that the next attempt can use it.
 * See `Names`.
 */
export function newLookup(): LookupFunction {
  const names = new Names(new NodeClock(), (host) =>
    dns.lookup(host, { all: true, hints: ADDRCONFIG }),
  );
  return (host, { all = false }, callback) => {
    names.find(host).then(
      (addresses) => {
        const [first] = addresses;
        if (all) callback(null, addresses);
        else callback(null, first?.address ?? "", first?.family);
      },
      (error: unknown) => callback(asError(error), ""),
    );
  };
}
