import type { BackupTarget } from "@quorate/forming";
import type { FormingOptions } from "@quorate/runtime";
import type { AnyStartOptions } from "../replica/options.ts";
import type { Discover } from "./discovery.ts";

/**
 * How the instances of a group that forms itself find and trust one another. Instances need neither
 * configured ids nor persistent disks.
 */
export interface DiscoverOptions extends FormingOptions {
  /** Where this instance finds the others, such as a DNS name that resolves to all of them. */
  readonly discover: Discover;

  /**
   * Addresses that discovery names although no instance will ever answer there, each as `IP:PORT`. Such an
   * address otherwise keeps a group from being founded, or from being restored from its backup.
   *
   * @default none
   */
  readonly ignore?: string | readonly string[] | undefined;

  /** `id` and `cluster` are only for fixed members. An instance gets its id from the group. */
  readonly id?: undefined;
  readonly cluster?: undefined;

  /**
   * The secret that authenticates and encrypts the connections between instances. It must be the
   * same for all of them, and have at least 32 random characters; `quorate secret` generates one. A
   * file is read once, at the start. A secret is printable ASCII without commas or spaces, and quotes
   * around it are ignored. Somebody who learns it cannot decrypt traffic that was recorded earlier.
   *
   * To change the secret, deploy `[old, new]`, then `[new, old]`, and then `new`.
   *
   * @default none, which needs `tls`, `insecure` or `discover: "local"`
   */
  readonly secret?: string | readonly string[] | { readonly file: string } | undefined;

  /**
   * Allows running without a secret and without certificates. Anybody on the network can then read
   * and change everything.
   *
   * @default false
   */
  readonly insecure?: boolean | undefined;

  /**
   * The address at which this instance listens for the others.
   *
   * @default all addresses of this machine, on the port in `discover` or else on 7001; if
   * `discover` lists several ports or loopback addresses, the first listed address of this machine
   * that is free
   */
  readonly listen?: string | undefined;

  /**
   * The address at which the other instances reach this one.
   *
   * @default the address at which it listens, or the address of this machine that is most like
   * those of the others
   */
  readonly advertise?: string | undefined;

  /**
   * Where the group keeps its backups: a directory that exists and that all instances share,
   * `s3://bucket/prefix`, which needs the package `@aws-sdk/client-s3`, or an object of your own.
   *
   * The leader saves the state there every `backupIntervalMs` if it has changed, and the last
   * instance does when it leaves. If all instances are gone, the next ones begin from the newest
   * backup. While the target cannot be read and written, no group is founded.
   *
   * The target is also the group's arbiter: it lets the survivors of a lost majority continue by
   * themselves. Without a target, they wait for that majority or for `quorate continue`.
   *
   * Bundlers do not include the S3 package, so install it beside the bundle or in the current
   * directory.
   *
   * A bucket is reached through the proxy that Node.js uses, but members never are. Set `HTTPS_PROXY`,
   * or `HTTP_PROXY` for an endpoint without TLS. Then turn the proxy on with `NODE_USE_ENV_PROXY=1` or
   * `--use-env-proxy`, or call `http.setGlobalProxyFromEnv()` before the store opens. Only the hosts in
   * `NO_PROXY` are reached directly, so even `localhost` and the address of EC2's credentials must be
   * listed there.
   *
   * @default none, so the data ends with the last instance
   */
  readonly backup?: string | BackupTarget | undefined;

  /**
   * Whether the instance hands its vote to another on SIGTERM and SIGINT, and when its
   * `node:cluster` worker is disconnected. Unless the application handles that event itself, the
   * process then exits. It also hands over at a SIGHUP that the application does not handle, and a
   * store with a thread of its own does so whenever the process exits. If false, the instance hands
   * over its vote only when it is closed. Without the store's thread, close the store before an exit.
   *
   * At SIGHUP, the instance waits for no replacement. In Bun and Deno, it leaves at SIGHUP only if its
   * output is a terminal, and on Windows it never does. A disconnected worker also closes its store,
   * unless the program listens for `disconnect`. If your handler runs while the instance is still
   * joining, the instance tries for one more second, and then `defaultStore()` rejects with `closed`.
   *
   * Leaving changes neither the exit status nor the error that Node.js prints. At `process.exit()` or
   * an uncaught exception, it can take half a minute, or a minute if the backup target fails. The
   * process ignores SIGTERM and SIGINT meanwhile, and prints the exception only afterwards. An
   * unhandled SIGHUP ends the instance even under `nohup`. If the process uses the package
   * `signal-exit`, its locks, roles and presences are not released at the exit, and expire instead.
   *
   * @default true
   */
  readonly leavesAtSignal?: boolean | undefined;
}

/** The options of `startReplica` for a group that forms itself. */
export type InstanceStartOptions<Query, Answer> = DiscoverOptions &
  Omit<AnyStartOptions<Query, Answer>, "join" | keyof DiscoverOptions>;
