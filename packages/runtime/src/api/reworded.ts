import { presentationOf, presented, RaftError } from "@quorate/core";

/** Returns an error like `error`, with another `reason`. */
export function reworded(error: RaftError, reason: string): RaftError {
  if (reason === error.reason) return error;
  const { code, leader, outcome, cause } = error;
  const options = { leader, outcome, ...(cause !== undefined && { cause }) };
  return presented(new RaftError(code, reason, options), presentationOf(error));
}
