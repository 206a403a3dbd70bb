import { ADDRCONFIG, promises as dns } from "node:dns";
import type { LookupFunction } from "node:net";
import { asError } from "@quorate/core";
import { Names } from "@quorate/runtime";
import { NodeClock } from "../system/clock.ts";

/**
 * A `lookup` for connections. It asks the system, but an answer that comes too late for one attempt to
 * connect serves the next: see `Names`.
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
