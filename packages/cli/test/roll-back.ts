import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";

const guide = new URL("../../../docs/guides/upgrade.md", import.meta.url);

/** Runs the manual's command that prepares `dataDir` for an earlier release, unless there is no such directory. */
export function prepareRollBack(dataDir: string): void {
  const [command] = /^find DATA_DIR .*/m.exec(readFileSync(guide, "utf8")) ?? [];
  if (command === undefined) throw new Error("the guide to upgrades has no command that renames");
  if (!existsSync(dataDir)) return;
  execFileSync("sh", ["-c", command.replace("DATA_DIR", ".")], { cwd: dataDir });
}
