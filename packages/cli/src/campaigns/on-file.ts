import { messageOf } from "@quorate/core";
import { CommandError, exitStatus } from "../shell/exit-status.ts";

/** Does `work` with the file at `path`. Errors of the system become usage errors that name the file. */
export function onFile<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw new CommandError(`${path}: ${messageOf(error)}`, exitStatus.usage);
  }
}
