import type { NodeId } from "@quorate/core";
import type { Finding } from "../api/finding.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { capitalized, nodes } from "./words.ts";

/**
 * What is wrong with the numbers of witnesses and of voters with state. The plan for a change of members checks
 * them, but nothing plans a founding.
 */
export function explainVoterKinds(status: ReplicaStatus): readonly Finding[] {
  const { confState, witnesses: known } = status;
  if (known === undefined) return [];
  const witnesses = confState.voters.filter((id) => known.includes(id));
  const withState = confState.voters.filter((id) => !known.includes(id));
  if (witnesses.length > 1) return [tooManyWitnesses(status, witnesses)];
  if (witnesses.length === 0 || withState.length !== 1) return [];
  return [
    {
      code: "state_on_one_voter",
      severity: "warning",
      message:
        `Only ${nodes(withState)} votes and has the state, since ${nodes(witnesses)} is a witness. The loss ` +
        "of either stops the group, and the witness cannot bring a lost state back.",
      remedy: "Add a second voter with state.",
      peers: withState,
    },
  ];
}

function tooManyWitnesses(status: ReplicaStatus, peers: readonly NodeId[]): Finding {
  const code = "too_many_witnesses";
  const fact = `${capitalized(nodes(peers))} are witnesses, but only one voter may be`;
  if (status.refusesFounding === true) {
    return {
      code,
      severity: "error",
      message: `${fact}. So node ${status.id} does not found the group.`,
      remedy:
        "Keep one witness. Start each of the others with a state machine instead, and with an empty data " +
        "directory.",
      peers,
    };
  }
  return {
    code,
    severity: "warning",
    message: `${fact}. The loss of one voter with state can lose acknowledged writes.`,
    remedy:
      "Keep one witness, and use members.replace to give the others' places to members with state.",
    peers,
  };
}
