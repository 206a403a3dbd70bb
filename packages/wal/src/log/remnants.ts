import { parseFileName } from "../files/name.ts";
import { reserveName } from "../files/reserve.ts";
import { isMark } from "./marks.ts";

/**
 * Whether the file `name` shows that its directory has had a log, without being a part of one. A log begins
 * with its first segment, so only the unfinished file of that segment can be older than the log.
 */
export function isRemnant(name: string): boolean {
  const parsed = parseFileName(name);
  if (parsed === undefined) return name === reserveName || isMark(name);
  return parsed.isTemporary && (parsed.kind === "snap" || parsed.sequence > 1);
}
