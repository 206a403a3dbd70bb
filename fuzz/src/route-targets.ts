import { RaftError } from "@quorate/core";
import {
  decodeReply,
  decodeRouted,
  decodeThrown,
  encodeReply,
  encodeRouted,
  encodeThrown,
} from "@quorate/host";
import { decodeData, encodeData } from "@quorate/typed";
import { type Target, target } from "./target.ts";

const values = { encode: encodeData, decode: decodeData };
const payload = Uint8Array.of(1, 2, 3);
const freshness = { consistency: "local", stalenessMsMax: 50, atLeast: 70_000 } as const;
const reply = { leader: 2, term: 300, index: 70_000, payload };

/** What hosts read of the calls that they route to one another. */
export const routeTargets: readonly Target[] = [
  target(
    decodeRouted,
    [
      encodeRouted({ group: 7, method: "propose", payload }),
      encodeRouted({ group: 300, method: "read", payload, ...freshness }),
      encodeRouted({ group: 1, method: "transfer", to: 10_002 }),
    ],
    { codes: ["malformed", "unsupported_version"], encode: encodeRouted },
  ),
  target(
    decodeReply,
    [
      encodeReply(reply),
      encodeReply({ ...reply, isThrown: true }),
      encodeReply({ ...reply, error: new RaftError("busy", "grüß") }),
    ],
    { name: "decodeReply of a host", encode: encodeReply },
  ),
  target(
    (bytes) => decodeThrown(values, bytes),
    [Object.assign(new RangeError("far"), { by: [3] }), "text"].map((thrown) =>
      encodeThrown(values, thrown),
    ),
    { name: "decodeThrown of a host" },
  ),
];
