// The one rule for every port through which data can be read or changed: beyond the loopback interface, the
// port authenticates its callers, or the user has said that it need not.
import { RaftError } from "@quorate/core";
import { isLoopback } from "./loopback.ts";

/** A port that authenticates nobody, and what the user can add, as options, variables or flags. */
export interface UnprotectedPort {
  /** The host at which the port would listen. */
  readonly host: string;
  readonly callers: "peers" | "clients";
  /** What protects the port, as an instruction such as `add tokenFile: "FILE"`. */
  readonly protection: string;
  /** The setting that allows the port as it is, such as `insecure: true`. */
  readonly override: string;
  /** Whether `override` is for all ports of the process, as a variable or a flag is. */
  readonly overridesPeers?: boolean;
}

/** Throws `invalid_options` if other machines could reach the port. */
export function refuseExposure(port: UnprotectedPort): void {
  const { host, callers, protection, override, overridesPeers = false } = port;
  if (isLoopback(host)) return;
  const [harm, move] =
    callers === "peers"
      ? [
          "pretend to be a node, and read and change the data",
          "To protect it later, restart all members together",
        ]
      : [
          "read and write the data",
          "Protecting the port for peers restarts all members together, but you can protect this port " +
            "on one member at a time",
        ];
  const price = overridesPeers ? ", which also makes a fixed member ignore its secret" : "";
  throw new RaftError(
    "invalid_options",
    `anyone who can reach ${host} could ${harm}: ${protection}. On a network that you trust, add ` +
      `${override} instead${price}. A group that already runs unprotected needs ${override} to upgrade node ` +
      `by node. ${move}`,
  );
}
