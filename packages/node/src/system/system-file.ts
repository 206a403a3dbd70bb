import { readFileSync } from "node:fs";

/** The text of a file of the system; empty if there is none. */
export function contentOf(path: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return "";
  }
}
