// The errors of a copy, as the callers and the operators of a host must read them.
import { presentationOf, presented, RaftError } from "@quorate/core";
import { aboutHosts, subcodeOf, withSubcode } from "@quorate/runtime";
import { hostOf } from "../api/ids.ts";

/** How the reason for a damaged log or state ends. For a host, that advice holds only if the log is its catalog's. */
const logAdvice =
  /[;:] (restore this file exactly as it was last written, or )?remove this node from the cluster and add one with a new id and an empty disk|\. Check the path of its database\. .* an empty database|\.? The log cannot repair it: .* has the state/g;

/** Why a copy has failed, without the advice to replace its node: the host is sound, and gets a new copy. */
export function aboutCopy(reason: string): string {
  return reason.replaceAll(logAdvice, "");
}

/** What a call of a group rejects with in place of `error`: the same, with hosts in place of copies. */
export function errorOfCall(error: unknown): unknown {
  if (!(error instanceof RaftError) || error.code === "state_machine_failed") return error;
  // A query may throw an error of a class that the program has derived.
  if (error.constructor !== RaftError) return error;
  const { code, outcome, cause } = error;
  const [reason, leader] = [aboutHosts(aboutCopy(error.reason)), hostOf(error.leader)];
  if (reason === error.reason && leader === error.leader) return error;
  const options = { leader, outcome, ...(cause !== undefined && { cause }) };
  const told = withSubcode(subcodeOf(error), new RaftError(code, reason, options));
  return presented(told, presentationOf(error));
}
