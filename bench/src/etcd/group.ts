import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { freePorts } from "quorate/testing";
import { ProcessGroup, type Subprocess } from "@quorate/scripts/processes";
import type { PeerBuild, PeerProgram } from "../peers/peer-builds.ts";

/** The latest release of etcd. */
export const etcdBuild: PeerBuild = {
  folder: "go",
  command: ["go", "build", "-p", "1", "-o", "../dist/go/etcd", "go.etcd.io/etcd/server/v3"],
  program: "dist/go/etcd",
};

/** `quorate etcd`, from the bundle. */
export const quorateProgram: PeerProgram = {
  command: process.execPath,
  args: [fileURLToPath(new URL("../../../bin/quorate.js", import.meta.url)), "etcd"],
};

const startMsMax = 120_000;
const keptBytes = 20_000;

/** Fresh members of a program that takes etcd's flags, on the loopback interface. */
export class Group {
  /** For clients, one for each member. */
  readonly ports: readonly number[];
  readonly #processes: ProcessGroup;

  private constructor(ports: readonly number[], processes: ProcessGroup) {
    this.ports = ports;
    this.#processes = processes;
  }

  /** Resolves when all members are ready. Tries again if somebody else took one of the ports. */
  static async start(
    program: PeerProgram,
    size: number,
    flags: readonly string[],
    dir: string = tmpdir(),
  ): Promise<Group> {
    for (let attempt = 1; ; attempt++) {
      const group = await Group.#launch(program, size, flags, dir);
      const { all } = group.#processes;
      const readies = all.map((member) =>
        member.printed(/ready to serve client requests/, startMsMax),
      );
      const failure = await Promise.race([
        Promise.all(readies).then(() => undefined, String),
        ...all.map(lastWordsOf),
      ]);
      if (failure === undefined) return group;
      await group.stop();
      if (attempt === 3 || !/in use|EADDRINUSE/.test(failure)) {
        throw new Error(
          `${[program.command, ...program.args].join(" ")} did not start: ${failure}`,
        );
      }
    }
  }

  static async #launch(
    program: PeerProgram,
    size: number,
    flags: readonly string[],
    dir: string,
  ): Promise<Group> {
    const processes = new ProcessGroup();
    const folder = processes.directory(dir);
    const ports = await freePorts(2 * size);
    const urls = ports.map((port) => `http://127.0.0.1:${port}`);
    const cluster = urls.slice(size).map((url, index) => `m${index}=${url}`);
    for (const [index, url] of urls.slice(0, size).entries()) {
      const args = [
        ...program.args,
        `--name=m${index}`,
        `--data-dir=${join(folder, `m${index}`)}`,
        `--listen-client-urls=${url}`,
        `--advertise-client-urls=${url}`,
        `--listen-peer-urls=${urls[size + index] ?? ""}`,
        `--initial-advertise-peer-urls=${urls[size + index] ?? ""}`,
        `--initial-cluster=${cluster.join(",")}`,
        ...flags,
      ];
      // Both programs would take further flags from these variables.
      const inherits = (name: string): boolean => !name.startsWith("ETCD_");
      processes.start(program.command, args, { inherits, keptBytes });
    }
    return new Group(ports.slice(0, size), processes);
  }

  /** The ids of the members' processes. */
  get pids(): readonly number[] {
    return this.#processes.all.map(({ pid }) => pid);
  }

  /** The last words of a member that has ended, or does so within `ms`. */
  crash(ms: number): Promise<string | undefined> {
    return Promise.race([...this.#processes.all.map(lastWordsOf), sleep(ms, undefined)]);
  }

  /** Kills the members, and removes their files. */
  async stop(): Promise<void> {
    await this.#processes.close();
  }
}

/** Waits until `member` has ended, and returns its panic or the end of its output. */
async function lastWordsOf(member: Subprocess): Promise<string> {
  const { status, signal } = await member.exited;
  const words = /^panic: .*/m.exec(member.output)?.[0] ?? member.output.slice(-2000).trim();
  return `${words} (${signal ?? `status ${status ?? 0}`})`;
}
