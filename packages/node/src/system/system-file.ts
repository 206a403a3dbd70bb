import { readFileSync } from "node:fs";
import { unlessRefused } from "./unless-refused.ts";

/** The text of a file of the system; empty if there is none, or it may not be read. */
export function contentOf(path: string): string {
  return unlessRefused(() => readFileSync(path, "latin1")) ?? "";
}
