import { join } from "node:path";
import { freePorts } from "quorate/testing";
import { type Example, filesBeside } from "../examples.ts";
import type { ProcessGroup, Subprocess } from "../processes/group.ts";
import { root } from "../tree.ts";
import { promisedOutput } from "./blocks.ts";
import { withFreePorts } from "./ports.ts";
import { emptyProject, inProject, saveFiles } from "./project.ts";

/** Ends a wait that hangs, with the program's output, long before the runner would end it without. */
const hangMs = 120_000;

const lastLine = "(the program has reached its last line)";

/** The one line that a correct first start prints on standard error, or gives to `onError`. */
const founding = /this instance has founded the group \w+ with an empty (store|state)\. Its data/;

/**
 * Runs `block` of `page` in a process, waits for its promised output and its last line, and stops it. Rejects
 * if it fails, warns, ends too early, or lets a wait for its output take more than `waitMs`.
 */
export async function runBlock(
  block: Example,
  page: readonly Example[],
  processes: ProcessGroup,
  waitMs: number = hangMs,
): Promise<void> {
  const folder = emptyProject(processes);
  const port = block.markers?.["with"] === undefined ? undefined : await startServer(processes);
  const files = new Map<string, Pick<Example, "code">>(filesBeside(block, page));
  files.set("program-of-the-page.ts", { code: `${block.code}\n;console.log("${lastLine}");` });
  const edit = await withFreePorts(
    [...files.values()].map(({ code }) => code),
    port === undefined ? {} : { 8001: port, 8002: port, 8003: port },
  );
  saveFiles(files, folder, edit);
  const opensOwn = /\b(openStore|startReplica|startHost)\(/.test(block.code);
  const env =
    port === undefined
      ? { QUORATE_DISCOVER: opensOwn ? "" : "local" }
      : { QUORATE_ENDPOINTS: `http://127.0.0.1:${port}` };
  const program = processes.node(["program-of-the-page.ts"], inProject(folder, env));

  const promised = promisedOutput(edit(block.code)).map(patternOf);
  for (let count = 1; count <= promised.length; count++) {
    await program.printed(new RegExp(promised.slice(0, count).join("[^]*?")), waitMs);
  }
  if (block.markers?.["until"] === undefined) {
    await program.printed(new RegExp(patternOf(lastLine)), waitMs);
  }
  await stopCleanly(program, promised);
}

/** Any white space matches any other, since Node.js breaks long objects into lines. `…` matches anything. */
function patternOf(text: string): string {
  return text
    .replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`)
    .replaceAll(/\s+/g, String.raw`\s+`)
    .replaceAll("…", "[^]*?");
}

async function stopCleanly(program: Subprocess, promised: readonly string[]): Promise<void> {
  const hang = setTimeout(() => program.signal("SIGKILL"), hangMs);
  const { status, signal } = await program.stop("SIGTERM");
  clearTimeout(hang);
  if (status !== 0 && status !== 143 && signal !== "SIGTERM") {
    throw new Error(`the program ended with ${String(signal ?? status)}:\n${program.output}`);
  }
  const warnings = program.stderr
    .split("\n")
    .filter((line) => line !== "" && !founding.test(line))
    .filter((line) => !promised.some((pattern) => new RegExp(`^${pattern}$`).test(line)));
  if (warnings.length > 0) throw new Error(`the program warned:\n${warnings.join("\n")}`);
}

/** Starts a group of one `quorate serve`, and resolves with its port for clients once it is ready. */
async function startServer(processes: ProcessGroup): Promise<number> {
  const [http = 0, peers = 0] = await freePorts(2);
  const flags = `--id 1 --cluster 1=127.0.0.1:${peers} --http 127.0.0.1:${http} --data-dir data`;
  const server = processes.node(
    [join(root, "bin/quorate.js"), "serve", ...flags.split(" ")],
    inProject(processes.directory()),
  );
  const isReady = (): Promise<boolean> =>
    fetch(`http://127.0.0.1:${http}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    );
  while (!(await server.awaiting("being ready", isReady()))) {
    await new Promise((resolve) => setTimeout(resolve, 25));
  }
  return http;
}
