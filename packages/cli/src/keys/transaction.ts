import { ApiError } from "@quorate/client";
import { decodeOperation, resultJson } from "@quorate/client/internal";
import { type Operation, type OperationResult, writeSparingReserved } from "@quorate/store";
import type { Command } from "commander";
import { callTimeoutMs } from "../shell/client.ts";
import { CommandError, type Done, exitStatus } from "../shell/exit-status.ts";
import { inputName, readText } from "../shell/input.ts";
import { addClientOptions } from "../shell/options.ts";
import { printable } from "../shell/printable.ts";
import { entryLine, keyCountText, report } from "./lines.ts";
import { type StoreSettings, withStore } from "./with-store.ts";

const fileBytesMax = 32 * 1024 * 1024;

const help = `
Example:
  $ quorate txn <<'END'
  { "if":   [{ "key": "jobs/7", "value": "waiting" }],
    "then": [{ "put": { "key": "jobs/7", "value": "taken" } }, { "delete": { "prefix": "offers/7/" } }],
    "else": [{ "get": { "key": "jobs/7" } }] }
  END

A condition compares value, version, createRevision, modRevision or lease; "is" may be =, !=, < or >.
A key that does not exist has version 0. Bytes are written as { "base64": "…" }.
A delete spares Quorate's own keys, under _quorate/, unless it selects no others.`;

/** Adds the command that carries out a transaction. */
export function addTransaction(program: Command, done: Done): void {
  addClientOptions(program.command("txn [file]").addHelpText("after", help), callTimeoutMs)
    .description("compare, read and write keys at once: JSON from a file or standard input")
    .option("--json", "print the results as JSON", false)
    .action(async (path: string | undefined, settings: StoreSettings) => {
      if (path === undefined && process.stdin.isTTY) {
        throw new CommandError("give a file, or - to type the transaction; --help has an example");
      }
      const operation = await readOperation(path ?? "-");
      const { revision, index, result } = await withStore(settings, ({ raw }) =>
        writeSparingReserved(raw, operation, {}, performance),
      );
      const text = [...linesOf(result), `revision ${revision}`].join("\n");
      await report(settings, text, { revision, index, ...resultJson(result) });
      done(result.kind === "transaction" && !result.succeeded ? exitStatus.unmet : exitStatus.ok);
    });
}

async function readOperation(path: string): Promise<Operation> {
  const text = await readText(path, fileBytesMax);
  try {
    checkSyntax(text);
    return decodeOperation(Buffer.from(text));
  } catch (error) {
    if (!(error instanceof ApiError || error instanceof CommandError)) throw error;
    throw new CommandError(`${inputName(path)}: ${error.message}`);
  }
}

function checkSyntax(text: string): void {
  if (text.trim() === "") throw new CommandError("this is empty; --help has an example");
  try {
    JSON.parse(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    const reason = error.message.replace(/ at position (\d+).*/, (_, offset: string) => {
      return ` at line ${text.slice(0, Number(offset)).split(/\r\n?|\n/).length}`;
    });
    throw new CommandError(
      `${printable(reason.replaceAll(/\s+/g, " "))}. ` +
        "JSON has straight double quotes, no comments, and no comma before ] or }",
    );
  }
}

function linesOf(result: OperationResult): readonly string[] {
  switch (result.kind) {
    case "put":
      return below("stored", result.previous === undefined ? [] : [entryLine(result.previous)]);
    case "delete":
      return below(`deleted ${keyCountText(result.count)}`, result.previous.map(entryLine));
    case "range": {
      const { count, entries, more } = result;
      const rest = more && count === undefined ? ", and there are more" : "";
      return below(`found ${keyCountText(count ?? entries.length)}${rest}`, entries.map(entryLine));
    }
    case "transaction":
      return below(
        result.succeeded ? "succeeded" : "a condition is not met",
        result.results.flatMap(linesOf),
      );
  }
}

function below(head: string, lines: readonly string[]): readonly string[] {
  return [head, ...lines.map((line) => `  ${line}`)];
}
