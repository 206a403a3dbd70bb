// This has a file of its own so that only a command that fails loads it.
import type { ApiError } from "@quorate/client";
import type { Command } from "commander";

/** Resolves with what to tell the user of `error`, with which `command` has failed. */
export async function describe(error: ApiError, command: Command | undefined): Promise<string> {
  const text = `${error.code}: ${error.message}`;
  if (error.code === "unauthenticated" && process.env["QUORATE_TOKEN"] === "") {
    return `${text}\nThe variable QUORATE_TOKEN is empty.`;
  }
  if (error.needsLogin === true) {
    return `${text}\nGive --user NAME, with its password in QUORATE_PASSWORD.`;
  }
  if (error.code === "catch_up_failed") return text;
  if (error.outcome === "unknown") return `${text}\nIt may or may not take effect.`;
  if (error.code !== "unavailable") return text;
  const { statusCommandBeside } = await import("./status-hint.ts");
  return `${text}\nTo see why, run: ${statusCommandBeside(command)}`;
}
