import {
  type CallStep,
  isMessage,
  type Json,
  listOf,
  type Message,
  messageOf,
  textOf,
} from "./step.ts";

/** Stands for a value that is there, but is each server's own. */
const own = "*";

/** A lease that is granted for less may end at any time, and is left out of lists. */
export const lastingSecondsMin = 3600;

/** `answer` without the ids of the cluster and the member, and without the term, in all its headers. */
export function maskHeaders(answer: Message): Message {
  const masked = (value: Json): Json => {
    if (isMessage(value)) return maskHeaders(value);
    return typeof value === "object" && value !== null ? value.map(masked) : value;
  };
  return Object.fromEntries(
    Object.entries(answer).map(([field, value]) => [
      field,
      field === "header"
        ? hide(messageOf(value), "cluster_id", "member_id", "raft_term")
        : masked(value),
    ]),
  );
}

/** Takes out of one server's answers what two etcds would not agree on either. */
export class Mask {
  /** Leases whose ids the server chose, or which end soon. */
  readonly #unlisted = new Set<string>();

  apply({ method, request }: CallStep, whole: Message): Message {
    const answer = maskHeaders(whole);
    switch (method) {
      case "Authenticate":
        return hide(answer, "token");
      case "LeaseGrant":
        return this.#granted(request, answer);
      case "LeaseTimeToLive": {
        const goneSeconds = Number(textOf(answer["grantedTTL"])) - Number(textOf(answer["TTL"]));
        const isRunning = "grantedTTL" in answer && goneSeconds >= 0 && goneSeconds < 600;
        return sorted(isRunning ? hide(answer, "TTL") : answer, "keys");
      }
      case "LeaseLeases": {
        const leases = listOf(answer["leases"]).filter(
          (lease) => !this.#unlisted.has(textOf(messageOf(lease)["ID"])),
        );
        return sorted({ ...answer, leases }, "leases");
      }
      case "Alarm":
        return sorted(answer, "alarms");
      case "Hash":
        return hide(answer, "hash");
      case "MemberList":
        return hide(answer, "members");
      case "Status": {
        const sizes = ["dbSize", "dbSizeInUse", "raftIndex", "raftAppliedIndex", "raftTerm"];
        // etcd notes the version of its storage some time after its start.
        const rest = { ...answer, storageVersion: own };
        return sorted(hide(rest, "version", "leader", ...sizes), "errors");
      }
      default:
        return answer;
    }
  }

  #granted(request: Message, answer: Message): Message {
    const id = textOf(answer["ID"]);
    const isChosen = Number(textOf(request["ID"])) === 0;
    if (isChosen || Number(textOf(answer["TTL"])) < lastingSecondsMin) this.#unlisted.add(id);
    return isChosen && Number(id) > 0 ? hide(answer, "ID") : answer;
  }
}

function hide(message: Message, ...fields: readonly string[]): Message {
  const present = fields.filter((field) => field in message);
  return { ...message, ...Object.fromEntries(present.map((field) => [field, own])) };
}

/** For lists that etcd takes from a hash table. */
function sorted(message: Message, field: string): Message {
  if (!(field in message)) return message;
  const order = (a: Json, b: Json): number => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1);
  return { ...message, [field]: listOf(message[field]).toSorted(order) };
}
