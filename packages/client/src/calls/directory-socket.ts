// This has a file of its own so that only a client of a data directory loads it.
import { hasCode, RaftError } from "@quorate/core";
import { connectInDirectory, type MemberSocket, numberedFoldersIn } from "@quorate/node";

/**
 * Connects to the instance in `directory`, or else to the running fixed member with the lowest id that has
 * its folder there. Rejects with a plain error, as any other connection does.
 */
export async function memberSocketIn(directory: string): Promise<MemberSocket> {
  try {
    return await connectInDirectory(directory).catch((error: unknown) =>
      connectBelow(directory, error),
    );
  } catch (cause) {
    throw cause instanceof RaftError ? new Error(cause.reason, { cause }) : cause;
  }
}

/** Tries the folders of fixed members, if `failure` says that no instance runs in `directory` itself. */
async function connectBelow(directory: string, failure: unknown): Promise<MemberSocket> {
  if (!hasCode(failure, "unavailable")) throw failure;
  let reported: unknown = failure;
  for (const folder of (await numberedFoldersIn(directory)) ?? []) {
    try {
      return await connectInDirectory(folder);
    } catch (error) {
      if (!hasCode(error, "unavailable")) reported = error;
    }
  }
  throw reported;
}
