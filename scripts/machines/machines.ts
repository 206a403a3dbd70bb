import { hash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { outputOf, run } from "../child.ts";
import type { ProcessGroup, ProcessOptions, Subprocess } from "../processes/group.ts";
import { installed } from "../processes/installed.ts";
import { needs } from "../suite/needs.ts";
import { root } from "../tree.ts";

// Call `Machines.create(processes, count)`, and then `start` or `node` for a process, which may listen on
// any port at `addressOf(id)`. `setLink`, `setLinksOf` and `setAllLinks` give links a delay, losses or a
// rate at any time, and `setDisk` gives a disk a time for syncs or a rate. `NetworkGroup`, in the
// benchmarks, runs a group with default options on such machines, loads it, and kills its members.
//
// A test that demands a rate of these links or disks, or that no leader changes, needs the whole machine.
// Call its file `slow-network….long.test.ts`, which puts it into the stage `slow-network`.

/** What a link does to packets. It is perfect in each respect that is left out. */
export interface LinkQuality {
  readonly roundTripMs?: number;
  /** The share of packets that are lost in each direction. At 1, the link is cut. */
  readonly lossShare?: number;
  /** The rate of each direction, with the packets' headers. A link queues 100 ms, and drops the rest. */
  readonly megabitsPerSecond?: number;
}

/** How slow a disk is. It is as fast as the real disk in each respect that is left out. */
export interface DiskQuality {
  readonly syncMs?: number;
  readonly megabytesPerSecond?: number;
}

const startMsMax = 60_000;

/**
 * Machines with the ids 1, 2 and so on, whose links and disks can be made slow at any time. Each is a network
 * namespace that reaches only the others, through `router.c`, so the kernel's own TCP is at work and all
 * ports are free. They share the processors and files of the real machine, and end with their `ProcessGroup`.
 */
export class Machines {
  readonly ids: readonly number[];
  readonly #processes: ProcessGroup;
  readonly #router: Subprocess;
  readonly #diskLibrary: string;
  /** A `holder` is an idle process that keeps the namespace alive. `disk.c` maps the file at `diskPath`. */
  readonly #machines = new Map<number, { holder: Subprocess; diskPath: string }>();

  private constructor(
    processes: ProcessGroup,
    count: number,
    router: Subprocess,
    diskLibrary: string,
  ) {
    this.ids = Array.from({ length: count }, (_, index) => index + 1);
    this.#processes = processes;
    this.#router = router;
    this.#diskLibrary = diskLibrary;
  }

  /**
   * Creates `count` machines whose links and disks are not slowed yet. The router takes processor time for
   * each packet, so high rates need a larger `mtu` than Ethernet's, of up to 65,535 bytes.
   */
  static async create(processes: ProcessGroup, count: number, mtu = 1500): Promise<Machines> {
    needs("user namespaces");
    needs("gcc, iproute2 and TUN devices");
    const [program, diskLibrary] = await Promise.all([
      compiled("router", ["-lm"]),
      compiled("disk", ["-shared", "-fPIC", "-ldl"]),
    ]);
    const args = ["--user", "--map-root-user", "--net", program, String(count)];
    const router = processes.start("unshare", args, { input: "open", keptBytes: 2000 });
    await router.printed(/^ready$/m, startMsMax);
    // A real network does not wait for a processor. If this user may not raise priorities, the router has to.
    await run("renice", ["-n", "-10", "-p", String(router.pid)]);
    const machines = new Machines(processes, count, router, diskLibrary);
    for (const id of machines.ids) await machines.#add(id, mtu);
    return machines;
  }

  /** The id of the process that carries all packets, in a single thread. */
  get routerPid(): number {
    return this.#router.pid;
  }

  /** How many TCP segments with data all machines have sent, without retransmissions. */
  sentPacketCount(): number {
    let count = 0;
    for (const { holder } of this.#machines.values()) {
      const lines = readFileSync(`/proc/${holder.pid}/net/netstat`, "utf8").split("\n");
      const [names = [], values = []] = lines.map((line) => line.split(" "));
      count += Number(values[names.indexOf("TCPOrigDataSent")]);
    }
    return count;
  }

  /** The IP address at which the other machines reach this one. */
  addressOf(id: number): string {
    return `10.0.0.${id}`;
  }

  /** Starts any program on a machine. */
  start(
    id: number,
    command: string,
    args: readonly string[],
    options: ProcessOptions = {},
  ): Subprocess {
    const { holder, diskPath } = this.#machine(id);
    // With io_uring, Node.js would write without the C library.
    const disk = { LD_PRELOAD: this.#diskLibrary, MACHINE_DISK: diskPath, UV_USE_IO_URING: "0" };
    const env = { ...disk, ...options.env };
    return this.#processes.start("nsenter", [...within(holder), command, ...args], {
      ...options,
      env,
    });
  }

  /** Starts this Node.js on a machine. A URL stands for the path of its file. */
  node(id: number, args: readonly (string | URL)[], options?: ProcessOptions): Subprocess {
    const words = args.map((arg) => (typeof arg === "string" ? arg : fileURLToPath(arg)));
    return this.start(id, process.execPath, words, options);
  }

  /** Changes both directions of the link between two machines, for the packets that are sent from now on. */
  setLink(a: number, b: number, quality: LinkQuality): void {
    for (const id of [a, b]) this.#machine(id);
    const { roundTripMs = 0, lossShare = 0, megabitsPerSecond = Infinity } = quality;
    const setting = `${roundTripMs / 2} ${lossShare} ${(megabitsPerSecond * 1000) / 8}`;
    this.#router.write(`${a} ${b} ${setting}\n${b} ${a} ${setting}\n`);
  }

  /** Changes the links between one machine and all the others. Each link has the rate to itself. */
  setLinksOf(id: number, quality: LinkQuality): void {
    for (const other of this.ids) if (other !== id) this.setLink(id, other, quality);
  }

  setAllLinks(quality: LinkQuality): void {
    for (const id of this.ids) this.setLinksOf(id, quality);
  }

  /** Changes a machine's disk. Programs in Go are not slowed, since they write without the C library. */
  setDisk(id: number, { syncMs = 0, megabytesPerSecond = Infinity }: DiskQuality): void {
    const settings = Float64Array.of(syncMs, megabytesPerSecond * 1000);
    writeFileSync(this.#machine(id).diskPath, settings, { flag: "r+" });
  }

  async #add(id: number, mtu: number): Promise<void> {
    const hold = [...within(this.#router), "unshare", "--net", "sh", "-c", "echo ready; exec cat"];
    const holder = this.#processes.start("nsenter", hold, { input: "open" });
    await holder.printed(/^ready$/m, startMsMax);
    const port = `port${id}`;
    await configure(this.#router, [`link set ${port} netns ${holder.pid}`]);
    await configure(holder, [
      "link set lo up",
      // The device must not drop packets while the router waits for a processor.
      `link set ${port} up mtu ${mtu} txqueuelen 10000`,
      `address add ${this.addressOf(id)}/32 dev ${port}`,
      // CUBIC is the usual default of Linux. Naming it makes figures independent of this machine's.
      `route add ${this.addressOf(0)}/24 dev ${port} congctl cubic`,
    ]);
    const diskPath = join(this.#processes.directory(), "disk");
    writeFileSync(diskPath, new Float64Array(3));
    this.#machines.set(id, { holder, diskPath });
    this.setDisk(id, {});
  }

  #machine(id: number): { holder: Subprocess; diskPath: string } {
    const machine = this.#machines.get(id);
    if (machine === undefined) throw new RangeError(`there is no machine ${id}`);
    return machine;
  }
}

/** The options with which `nsenter` joins the network of a process. */
function within({ pid }: Subprocess): readonly string[] {
  return [`--target=${pid}`, "--user", "--net", "--preserve-credentials"];
}

/** Runs commands of `ip` in the network of `owner`. */
async function configure(owner: Subprocess, commands: readonly string[]): Promise<void> {
  for (const command of commands) {
    await outputOf("nsenter", [...within(owner), "ip", ...command.split(" ")]);
  }
}

/** Compiles a C file of this folder unless that was done before, and resolves with the result's path. */
function compiled(name: string, flags: readonly string[]): Promise<string> {
  const source = join(root, "scripts/machines", `${name}.c`);
  return installed(`${name}-${hash("sha1", readFileSync(source))}`, async (folder) => {
    const result = join(folder, name);
    await outputOf("gcc", ["-std=c23", "-O2", "-o", result, source, ...flags]);
    return result;
  });
}
