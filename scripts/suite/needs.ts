// What tests need of a machine besides Node.js. Linux counts as having all of it, and leaves nothing out.
import { AsyncLocalStorage } from "node:async_hooks";

type Need =
  /** `sh`, and the utilities of POSIX, such as `mkfifo`. */
  | "a POSIX shell"
  /** Modes, quotas, symbolic links without special rights, and sockets that are files. */
  | "POSIX files"
  /** Other signals than SIGKILL. */
  | "signals"
  /** Those besides 127.0.0.1, such as 127.0.1.2. */
  | "more loopback addresses"
  /** `/proc`, `/dev/full`, or the behaviour of its kernel. */
  | "Linux"
  /** `unshare` and `nsenter`. Some distributions allow them only to root, so they are for long tests. */
  | "user namespaces"
  /** For machines with slow links and disks. The user must be allowed to open `/dev/net/tun`. */
  | "gcc, iproute2 and TUN devices"
  /** For disks that lose their power. */
  | "root, loop devices, mkfs and eatmydata"
  /** With the C and C++ libraries of arm64 in /usr/aarch64-linux-gnu. */
  | "qemu-aarch64";

const metBy: Partial<Record<NodeJS.Platform, readonly Need[]>> = {
  darwin: ["a POSIX shell", "POSIX files", "signals"],
  win32: ["more loopback addresses"],
};

/** What is needed of a test's context in Vitest. */
interface Test {
  readonly task: { readonly meta: object };
  skip(note: string): void;
}

const running = new AsyncLocalStorage<{ system: NodeJS.Platform; test: Test }>();

/** Runs `test` as one on `system`, which is not Linux. */
export function runOn<Result>(system: NodeJS.Platform, test: Test, run: () => Result): Result {
  return running.run({ system, test }, run);
}

/**
 * Leaves out the running test if this system lacks `need`, and notes that in the report. A harness calls this
 * for all tests that use it. Outside of a test, it does nothing.
 */
export function needs(need: Need): void {
  const here = running.getStore();
  if (here === undefined || metBy[here.system]?.includes(need) === true) return;
  Object.assign(here.test.task.meta, { lacks: need });
  here.test.skip(`it needs ${need}`);
}
