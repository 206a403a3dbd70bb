// Temporary files that stand in for pipes, where a command must read a file twice or verify it.
import { mkdtemp, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ignoreError, messageOf } from "@quorate/core";
import { temporaryDirectory } from "@quorate/node";
import { dataDirError } from "./data-dir-error.ts";
import { CommandError, exitStatus } from "./exit-status.ts";
import { inputName, inputOf } from "./input.ts";
import { withPrinter, writeOutput } from "./output.ts";

/**
 * Calls `work` with `path`, or with a temporary copy if that is a pipe, which can be read only once. Its errors
 * about files become those of a command.
 */
export async function withInput(path: string, work: FileWork): Promise<number> {
  const found = await stat(path).catch(ignoreError);
  if (path !== "-" && !found?.isFIFO() && !found?.isSocket()) {
    return work(path).catch((error: unknown) => {
      throw dataDirError(error, ["invalid_argument"]);
    });
  }
  return withTemporary(inputName(path), process.stdout, async (file) => {
    await writeFile(file, inputOf(path));
    return work(file);
  });
}

/**
 * Lets `work` create the file at `path`. For standard output, that is a temporary one, so that nothing is
 * sent before it is complete and verified, and `work` prints to standard error.
 */
export async function withOutput<Path extends string | undefined>(
  path: Path,
  work: (path: Path | string) => Promise<number>,
): Promise<number> {
  if (path !== "-") return work(path);
  if (process.stdout.isTTY) {
    throw new CommandError("standard output is a terminal: redirect it, or give a file");
  }
  return withTemporary("standard output", process.stderr, async (file) => {
    const status = await work(file);
    for await (const chunk of inputOf(file)) {
      if (await writeOutput(chunk)) continue;
      throw new CommandError("the output is incomplete: its reader has ended", exitStatus.failed);
    }
    return status;
  });
}

/** A command that uses a file, and resolves with its exit status. */
type FileWork = (path: string) => Promise<number>;

/** Gives `work` a path in a private folder. What it prints goes to `stream`, and calls that path `name`. */
async function withTemporary(
  name: string,
  stream: NodeJS.WriteStream,
  work: FileWork,
): Promise<number> {
  const folder = await mkdtemp(join(temporaryDirectory() ?? ".", "quorate-")).catch(
    (error: unknown) => {
      const remedy = "set TMPDIR to a folder that this user can write to";
      throw new CommandError(`${name} needs a temporary file: ${remedy} (${messageOf(error)})`);
    },
  );
  const file = join(folder, "file");
  const named = (text: string): string => text.replaceAll(file, () => name);
  try {
    return await withPrinter(
      (text) => stream.write(named(text)),
      () => work(file),
    );
  } catch (cause) {
    const error = dataDirError(cause, ["invalid_argument"]);
    throw error instanceof CommandError
      ? new CommandError(named(error.message), error.status)
      : error;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
