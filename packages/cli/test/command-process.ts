import { fileURLToPath } from "node:url";
import {
  type ProcessExit,
  ProcessGroup,
  type ProcessOptions,
  type Subprocess,
} from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";

/** The command as it is installed, run from `dist`. */
export const program: string = fileURLToPath(new URL("../../../bin/quorate.js", import.meta.url));

/** What a run of the command finds around it. */
export interface CommandSetting extends ProcessOptions {
  /** The command of another version. */
  readonly program?: string | undefined;
  /** The words of a command that runs the rest of its command line: on another file system, say. */
  readonly within?: readonly string[];
  /** The path of another Node.js. */
  readonly node?: string;
}

/** Starts the command, by default until the running test is over. `--exit-with-parent` needs `ipc`. */
export function startCommand(
  commandLine: readonly string[],
  {
    within = [],
    node = process.execPath,
    program: path = program,
    ...options
  }: CommandSetting = {},
  processes: ProcessGroup = testProcesses(),
): Subprocess {
  const [command = "", ...args] = [...within, node, path, ...commandLine];
  return processes.start(command, args, { input: new Uint8Array(0), ...options });
}

/** A run of the command that has ended. */
export interface Ended {
  readonly exit: ProcessExit;
  readonly stdout: string;
  readonly stdoutBytes: Buffer;
  readonly stderr: string;
}

/** Runs the command to its end. */
export async function run(
  commandLine: readonly string[],
  options: CommandSetting = {},
): Promise<Ended> {
  const command = startCommand(commandLine, options, new ProcessGroup());
  const exit = await command.exited;
  const { stdout, stdoutBytes, stderr } = command;
  return { exit, stdout, stdoutBytes, stderr };
}

/** What a command wrote to standard error, but for the line that it writes if it has to wait for a leader. */
export function withoutWait(stderr: string): string {
  return stderr.replace(/^quorate: .*; trying again for up to \d+ s\n/, "");
}
