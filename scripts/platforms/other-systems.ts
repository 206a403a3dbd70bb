// Takes Quorate's branches for Windows and macOS, on Linux. docs/reference/compatibility.md tells users what
// is run here, and what that cannot show.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../child.ts";
import { examplesIn, isProgram } from "../examples.ts";
import { ProcessGroup, type ProcessExit, type Subprocess } from "../processes/group.ts";
import { root } from "../tree.ts";
import { nodeForWindows } from "./runtimes.ts";
import { node } from "./tools/project.ts";

type Variables = Readonly<Record<string, string>>;

/** How programs run on a system. */
interface System {
  /** The words that come before those of each command. */
  within(): readonly string[];
  readonly node: string;
  readonly env: Variables;
  /** How Ctrl-C ends a program that has no handler for it. */
  readonly interrupted: ProcessExit;
  /** The mark in which its shells take a word with spaces. */
  readonly quote: string;
}

const timeoutMs = 300_000;
const quorate = "node_modules/quorate/bin/quorate.js";
/** It is relative, and too long for a socket. */
const longPath = "long-".repeat(20);

/** Tries the project in `folder` with the Node.js of Windows, under Wine. */
export async function tryWindows(folder: string): Promise<void> {
  const version = /^wine-(\d+)/m.exec((await run("wine", ["--version"])).output)?.[1];
  // Under Wine 8, Node.js 26 cannot reserve its memory, and crashes before it runs a program.
  assert(Number(version) >= 10, "this check needs Wine 10 or newer on the PATH, as Debian 13 has");
  const env = {
    WINEPREFIX: join(folder, "wine"),
    WINEDEBUG: "-all",
    // Wine would otherwise offer to download .NET and a browser, and add to the user's menus.
    WINEDLLOVERRIDES: "mscoree=;mshtml=;winemenubuilder.exe=",
  };
  // Under Wine, Node.js cannot write to a pipe of Linux.
  const throughFile = ': > "$0"; tail -f -n +1 -s 0.1 --pid=$$ "$0" & exec wine "$@" >> "$0" 2>&1';
  try {
    const { ok, how, output } = await run("wine", ["winecfg", "-v", "win10"], { env, timeoutMs });
    assert(ok, `this check needs Wine for 64 bits, which ${how}\n${output}`);
    await trySystem(folder, {
      within: () => ["sh", "-c", throughFile, `${randomUUID()}.log`],
      node: process.env["WINDOWS_NODE_BIN"] ?? (await nodeForWindows()),
      env,
      // Linux sees only the last byte of STATUS_CONTROL_C_EXIT.
      interrupted: { status: 0x3a, signal: null },
      quote: '"',
    });
  } finally {
    // This ends the processes of this prefix, and no others.
    await run("wineserver", ["--kill"], { env });
  }
}

/** Tries the project in `folder` with this Node.js, which claims to run on macOS. */
export function tryMacosBranches(folder: string): Promise<void> {
  return trySystem(folder, {
    within: () => [],
    node: process.execPath,
    env: {},
    interrupted: { status: null, signal: "SIGINT" },
    quote: "'",
  });
}

async function trySystem(folder: string, system: System): Promise<void> {
  copyFileSync(
    join(root, "scripts/platforms/programs/other-system.cjs"),
    join(folder, "preload.cjs"),
  );
  const text = readFileSync(join(root, "README.md"), "utf8");
  const programs = examplesIn({ path: "README.md", text }).filter(isProgram);
  const address = `127.0.0.1:${await freeRange(1)}`;
  for (const [at, name] of ["typed", "core", "job"].entries()) {
    const code = programs[at]?.code ?? "";
    writeFileSync(join(folder, `${name}.mts`), code.replace(/127\.0\.0\.1:\d+/, address));
  }
  writeFileSync(
    join(folder, "store.mts"),
    `import { openStore } from "quorate";
    const store = await openStore({ discover: "local", dataDir: "${longPath}" });
    console.log("start number", await store.increment("starts"));
    for await (const change of store.watch("starts")) console.log("another start", change.revision);`,
  );
  for (const trial of [tryReadme, tryKill, tryBackup, tryLocal]) {
    await ProcessGroup.with((processes) => trial(new Terminal(folder, system, processes)));
  }
}

/** Starts commands in the project. */
class Terminal {
  readonly folder: string;
  readonly system: System;
  readonly #processes: ProcessGroup;

  constructor(folder: string, system: System, processes: ProcessGroup) {
    this.folder = folder;
    this.system = system;
    this.#processes = processes;
  }

  start(words: readonly string[], variables: Variables = {}): Subprocess {
    const [command = "", ...args] = [...this.system.within(), ...words];
    return this.#processes.start(command, args, {
      cwd: this.folder,
      inherits: (name) => !name.startsWith("QUORATE_"),
      env: { NODE_OPTIONS: "--require ./preload.cjs", ...this.system.env, ...variables },
    });
  }

  node(args: readonly string[], variables?: Variables): Subprocess {
    return this.start([this.system.node, ...args], variables);
  }

  /** Runs Node.js to its end, and resolves with its output. Rejects unless it succeeds. */
  async outputOf(args: readonly string[]): Promise<string> {
    const program = this.node(args);
    assert.equal((await exitOf(program)).status, 0, program.output);
    return program.output;
  }

  quorate(endpoints: string, ...words: string[]): Promise<string> {
    return this.outputOf([quorate, ...words, "--endpoints", endpoints, "--timeout-ms", "60000"]);
  }
}

async function tryReadme(terminal: Terminal): Promise<void> {
  assert.equal((await terminal.outputOf(["core.mts"])).match(/applies 42/g)?.length, 3);
  assert.match(await terminal.outputOf(["typed.mts"]), /^98 left/m);
  assert.match(await terminal.outputOf(["typed.mts"]), /^96 left/m);

  const job = terminal.node(["job.mts"], { QUORATE_DISCOVER: "local" });
  await job.printed(/report for/, timeoutMs);
  job.signal("SIGINT");
  assert.deepEqual(await exitOf(job), terminal.system.interrupted);
  assert.doesNotMatch(job.output, /application's thread/);
}

/** A store answers at its socket, and keeps its data when it is killed. */
async function tryKill(terminal: Terminal): Promise<void> {
  for (const number of ["1", "2"]) {
    const store = terminal.node(["store.mts"]);
    assert.equal(await store.printed(/start number (\d+)/, timeoutMs), number);
    assert.match(await terminal.quorate(`dir:${longPath}`, "status"), /leader/);
    await store.kill();
  }
}

/** An instance saves a backup at Ctrl-C, and another starts from that backup alone. */
async function tryBackup(terminal: Terminal): Promise<void> {
  mkdirSync(join(terminal.folder, "backups"));
  const program = `require("quorate").defaultStore().then(async (store) => {
    process.on("exit", () => console.log("exit listener"));
    setInterval(() => {}, 1000);
    console.log("start number", await store.increment("starts"));
  })`;
  for (const number of ["1", "2"]) {
    const instance = terminal.node(["--eval", program], {
      QUORATE_DISCOVER: "local",
      QUORATE_DATA_DIR: `data-${number}`,
      QUORATE_BACKUP: "backups",
    });
    assert.equal(await instance.printed(/start number (\d+)/, timeoutMs), number);
    instance.signal("SIGINT");
    assert.deepEqual(await exitOf(instance), terminal.system.interrupted);
    // It would run after the instance has given up its locks.
    assert.doesNotMatch(instance.output, /exit listener/);
  }
}

/** Three servers keep a value when their leader is killed by the command that `quorate local` suggests. */
async function tryLocal(terminal: Terminal): Promise<void> {
  const port = await freeRange(6);
  const flags = `--no-etcd --http-port ${port} --peer-port ${port + 3}`.split(" ");
  const local = terminal.node([quorate, "local", ...flags, "--data-dir", "three nodes"]);
  const kill = await local.printed(/^ {2}(\w*kill .*)\n/m, timeoutMs);
  const endpoints = await local.printed(/--endpoints "?([^"\s]+)/);
  await terminal.quorate(endpoints, "put", "greeting", "hello");
  await exitOf(terminal.start(kill.split(" ")));
  const quote = await local.printed(/npx --no-install quorate serve .* --data-dir (.)/, timeoutMs);
  assert.equal(quote, terminal.system.quote);
  assert.match(await terminal.quorate(endpoints, "get", "greeting"), /hello/);
  local.signal("SIGINT");
  assert.equal((await exitOf(local)).status, 0, local.output);
}

function exitOf(program: Subprocess): Promise<ProcessExit> {
  return program.awaiting("an end", program.exited, timeoutMs);
}

/** The first of `count` free ports. */
async function freeRange(count: number): Promise<number> {
  const program = `require("quorate/testing").freeRange(${count}).then(console.log)`;
  return Number(await node(root, "--eval", program));
}
