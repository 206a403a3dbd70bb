import { RaftError } from "./errors.ts";
import { checkOptionsObject, shownForBytes, shownWithType } from "./given.ts";
import type { RaftOptions } from "./options.ts";
import { shown } from "./shown.ts";

/** Every option, with its names in etcd/raft and raft-rs, in lower case and without underscores. */
const otherNames: Readonly<Record<keyof RaftOptions, readonly string[]>> = {
  electionTimeoutTicks: ["electiontick"],
  heartbeatTicks: ["heartbeattick"],
  preVote: [],
  checkQuorum: [],
  leaseReads: [],
  campaignDelayTicks: [],
  forwardProposals: [],
  holdMessages: [],
  commandBytesMax: [],
  messageBytesMax: ["maxsizepermsg"],
  applyBytesMax: ["maxcommittedsizeperready"],
  uncommittedBytesMax: ["maxuncommittedentriessize", "maxuncommittedsize"],
  inflightCountMax: ["maxinflightmsgs"],
  inflightBytesMax: ["maxinflightbytes"],
  pendingReadCountMax: [],
  seed: [],
  join: [],
  storage: [],
  appliedIndex: [],
  applied: [],
};

/**
 * The options of the published `RaftNode`, which holds messages by default. Throws `invalid_options`
 * for an unknown option, and for stored entries that have lost their bytes.
 */
export function strictOptions(options: RaftOptions): RaftOptions {
  checkOptionsObject(options);
  for (const name of Object.keys(options)) {
    if (!Object.hasOwn(otherNames, name)) throw unknownOption(name);
  }
  checkStoredBytes(options);
  // The options may be getters of a class, which a spread would lose.
  const strict: Record<string, unknown> = {};
  for (const name of Object.keys(otherNames)) strict[name] = Reflect.get(options, name);
  strict["holdMessages"] ??= true;
  return strict;
}

function unknownOption(name: string): RaftError {
  const plain = name.replaceAll("_", "").toLowerCase();
  const meant = Object.entries(otherNames).find(
    ([own, others]) => own.toLowerCase() === plain || others.includes(plain),
  );
  const remedy = meant ? `use ${meant[0]}` : `there are ${Object.keys(otherNames).join(", ")}`;
  return invalid(`unknown option ${shown(name)}: ${remedy}`);
}

function checkStoredBytes({ storage }: RaftOptions): void {
  const entries = storage?.entries ?? [];
  if (typeof entries[Symbol.iterator] !== "function") {
    throw invalid(
      `storage.entries must be an array: got ${shownWithType(entries)}. The node never reads your ` +
        "disk, so load the log first, and pass { ...emptyStorage, hardState, entries }",
    );
  }
  for (const { index, data } of entries) {
    if (data instanceof Uint8Array) continue;
    const got = shownForBytes(data, "encodeEntry and decodeEntry");
    throw invalid(`the data of stored entry ${shown(index)} must be a Uint8Array: got ${got}`);
  }
}

function invalid(message: string): RaftError {
  return new RaftError("invalid_options", message);
}
