// The rules of forming name the command that continues a group, but do not know how it finds the instance.
import { resolve } from "node:path";
import { punctuated, RaftError } from "@quorate/core";
import { continueCommand, reworded } from "@quorate/runtime";
import { defaultDataDir } from "../disk/data-directory.ts";
import { shellWord } from "../system/shell-word.ts";
import { unlessRefused } from "../system/unless-refused.ts";
import { environmentVariable } from "../system/variables.ts";

/** Adds `--data-dir` to a warning that names the command, unless that finds the absolute `path` by itself. */
export function withCommandHint<Warning>(warning: Warning, path: string): Warning | RaftError {
  if (!(warning instanceof RaftError) || !warning.reason.includes(continueCommand)) return warning;
  const usual = environmentVariable("QUORATE_DATA_DIR")?.trim() || defaultDataDir;
  if (path === unlessRefused(() => resolve(usual))) return warning;
  const reason =
    `${punctuated(warning.reason)} In this ` +
    `instance, add --data-dir ${shellWord(path)} to that command`;
  return reworded(warning, reason);
}
