import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { MissingPeer } from "./peer-figures.ts";

/** How to build a peer's program. Paths are relative to `bench/peers`. */
export interface PeerBuild {
  /** Where the build runs. */
  readonly folder: string;
  /** The build tool and its arguments. */
  readonly command: readonly [tool: string, ...args: string[]];
  /** The executable. */
  readonly program: string;
}

/** A system that is compared with the product. */
export interface Peer {
  readonly name: string;
  readonly build: PeerBuild;
}

/** A program that can be run. */
export interface PeerProgram {
  readonly command: string;
  readonly args: readonly string[];
}

/** A peer with its program. */
interface BuiltPeer<P> {
  readonly peer: P;
  readonly program: PeerProgram;
}

const peersFolder = new URL("../../peers/", import.meta.url);

/** The package `name` in `bench/peers/go/cmd`. */
export function goProgram(name: string): PeerBuild {
  return {
    folder: "go",
    command: ["go", "build", "-p", "1", "-o", "../dist/go/", `./cmd/${name}`],
    program: `dist/go/${name}`,
  };
}

/** The member `name` of the workspace `bench/peers/rust`. */
export function rustProgram(name: string): PeerBuild {
  const target = "../dist/rust";
  return {
    folder: "rust",
    command: [
      "cargo",
      ...["build", "--release", "--locked", "--jobs", "1"],
      ...["--target-dir", target, "--package", name],
    ],
    program: `dist/rust/release/${name}`,
  };
}

/**
 * Builds the programs of `peers`, or updates them. The first build takes minutes, and downloads packages from
 * the public registries. If a program cannot be built, its peer is reported as missing, which is not an
 * error.
 */
export async function buildPeers<P extends Peer>(
  peers: readonly P[],
  log: (line: string) => void,
): Promise<{ readonly built: readonly BuiltPeer<P>[]; readonly missing: readonly MissingPeer[] }> {
  const built: BuiltPeer<P>[] = [];
  const missing: MissingPeer[] = [];
  for (const peer of peers) {
    const { name, build } = peer;
    log(`building ${name}`);
    const reason = await buildFailure(build);
    if (reason === undefined) built.push({ peer, program: programOf(build) });
    else missing.push({ name, reason });
  }
  return { built, missing };
}

/** Builds a program. Returns the reason if that fails. */
async function buildFailure({ folder, command }: PeerBuild): Promise<string | undefined> {
  const [tool, ...args] = command;
  const { status, output } = await run(tool, args, fileURLToPath(new URL(folder, peersFolder)));
  if (status === undefined) return `${tool} is not installed`;
  if (status === 0) return undefined;
  const lines = output.split("\n").filter((line) => line.trim() !== "");
  const said = lines.find((line) => /error/i.test(line)) ?? lines.at(-1) ?? "said nothing";
  return `${tool} ${args[0] ?? ""} failed: ${said.trim()}`;
}

function programOf({ program }: PeerBuild): PeerProgram {
  const path = fileURLToPath(new URL(program, peersFolder));
  return { command: path, args: [] };
}

/** The result of running a tool, with all its output. The status is undefined if the tool is missing. */
function run(
  tool: string,
  args: readonly string[],
  folder: string,
): Promise<{ status: number | undefined; output: string }> {
  return new Promise((resolve) => {
    const child = spawn(tool, args, { cwd: folder, stdio: ["ignore", "pipe", "pipe"] });
    let output = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (chunk: string) => {
        output += chunk;
      });
    }
    child.on("error", () => resolve({ status: undefined, output }));
    child.on("close", (status) => resolve({ status: status ?? 1, output }));
  });
}
