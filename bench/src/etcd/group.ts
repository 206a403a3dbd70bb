import { type ChildProcess, spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { freePorts } from "@quorate/app/testing";
import type { PeerBuild, PeerProgram } from "../peers/peer-builds.ts";

/** The real etcd. */
export const etcdBuild: PeerBuild = {
  folder: "etcd-3.6",
  command: ["go", "build", "-p", "1", "-o", "../dist/go/etcd-3.6", "."],
  program: "dist/go/etcd-3.6",
};

/** `quorate etcd`, from the bundle. */
export const quorateProgram: PeerProgram = {
  command: process.execPath,
  args: [fileURLToPath(new URL("../../../bin/quorate.js", import.meta.url)), "etcd"],
};

const startMsMax = 120_000;
const outputLengthMax = 20_000;

/** A running member. */
interface Member {
  readonly child: ChildProcess;
  readonly ready: Promise<void>;
  /** Resolves with its last words. */
  readonly ended: Promise<string>;
}

/** Fresh members of a program that takes etcd's flags, on the loopback interface. */
export class Group {
  /** For clients, one for each member. */
  readonly ports: readonly number[];
  readonly #members: readonly Member[];
  readonly #folder: string;

  private constructor(ports: readonly number[], members: readonly Member[], folder: string) {
    this.ports = ports;
    this.#members = members;
    this.#folder = folder;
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
      const failure = await Promise.race([
        Promise.all(group.#members.map(({ ready }) => ready)).then(() => undefined),
        ...group.#members.map(({ ended }) => ended),
        sleep(startMsMax, `not ready after ${startMsMax} ms`, { ref: false }),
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
    const folder = await mkdtemp(join(dir, "quorate-compare-"));
    const ports = await freePorts(2 * size);
    const urls = ports.map((port) => `http://127.0.0.1:${port}`);
    const cluster = urls.slice(size).map((url, index) => `m${index}=${url}`);
    const members = urls
      .slice(0, size)
      .map((url, index) =>
        startMember(program, [
          `--name=m${index}`,
          `--data-dir=${join(folder, `m${index}`)}`,
          `--listen-client-urls=${url}`,
          `--advertise-client-urls=${url}`,
          `--listen-peer-urls=${urls[size + index] ?? ""}`,
          `--initial-advertise-peer-urls=${urls[size + index] ?? ""}`,
          `--initial-cluster=${cluster.join(",")}`,
          ...flags,
        ]),
      );
    return new Group(ports.slice(0, size), members, folder);
  }

  /** The ids of the members' processes. */
  get pids(): readonly number[] {
    return this.#members.flatMap(({ child }) => child.pid ?? []);
  }

  /** The last words of a member that has ended, or does so within `ms`. */
  crash(ms: number): Promise<string | undefined> {
    return Promise.race([...this.#members.map(({ ended }) => ended), sleep(ms, undefined)]);
  }

  /** Kills the members, and removes their files. */
  async stop(): Promise<void> {
    for (const { child } of this.#members) child.kill("SIGKILL");
    await Promise.all(this.#members.map(({ ended }) => ended));
    await rm(this.#folder, { recursive: true, force: true });
  }
}

function startMember({ command, args }: PeerProgram, flags: readonly string[]): Member {
  // Both programs would take further flags from these variables.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !name.startsWith("ETCD_")),
  );
  const child = spawn(command, [...args, ...flags], { env, stdio: ["ignore", "pipe", "pipe"] });
  let output = "";
  const ready = new Promise<void>((resolve) => {
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (chunk: string) => {
        output += chunk;
        if (output.includes("ready to serve client requests")) resolve();
        output = output.slice(-outputLengthMax);
      });
    }
  });
  const ended = new Promise<string>((resolve) => {
    child.on("error", ({ message }) => resolve(message));
    child.on("close", (status, signal) => {
      const words = /^panic: .*/m.exec(output)?.[0] ?? output.slice(-2000).trim();
      resolve(`${words} (${signal ?? `status ${status ?? 0}`})`);
    });
  });
  return { child, ready, ended };
}
