// Warnings and errors are worded where nobody knows how the program was configured, or where its data is.
import { resolve } from "node:path";
import { endpointIn } from "@quorate/client/internal";
import { punctuated, RaftError } from "@quorate/core";
import { shellWord } from "@quorate/node";
import { reworded, withOptionNames } from "@quorate/runtime";

/** The commands that need an endpoint. */
const askingCommand = /\bquorate (status|member)\b/;

/**
 * Returns `error` in the words for a program that calls `startReplica`. `dataDir` is that of the replica, unless
 * it has no socket.
 */
export function forReplica(error: unknown, dataDir: string | undefined): unknown {
  if (!(error instanceof RaftError)) return error;
  const reason = withOptionNames(error.reason);
  const needsEndpoint = askingCommand.test(reason) && !reason.includes("--endpoints");
  return reworded(error, needsEndpoint ? `${punctuated(reason)} ${endpointHint(dataDir)}` : reason);
}

function endpointHint(dataDir: string | undefined): string {
  if (dataDir === undefined) {
    return "With adminSocket: false, use replica.members and explain(replica.status()) instead of that command";
  }
  const own = shellWord(endpointIn(resolve(dataDir)));
  return `Give that command the data directory of a member. For this replica, that is --endpoints ${own}`;
}
