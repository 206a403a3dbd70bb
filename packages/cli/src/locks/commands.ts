import { holdersText, type Store, type Tenure } from "@quorate/coordinate";
import { ignoreError, RaftError, shown } from "@quorate/core";
import type { Command } from "commander";
import { callTimeoutMs, type ClientSettings } from "../shell/client.ts";
import { withStore } from "../keys/with-store.ts";
import { CommandError, type Done, exitStatus } from "../shell/exit-status.ts";
import { hangupFilter, isUnderNohup } from "../shell/hangup.ts";
import { addClientOptions, integer } from "../shell/options.ts";
import { runGuarded, type GuardedCommand, statusAfter } from "./watchdog.ts";

interface Settings extends ClientSettings {
  readonly ttlMs?: number;
  readonly holders?: number;
  readonly waitMs?: number;
  readonly priority?: number;
}

const endingSignals = ["SIGINT", "SIGTERM", "SIGQUIT"] as const;
const otherSignals = ["SIGUSR1", "SIGUSR2", "SIGWINCH"] as const;
/** After how long a wait is told, in milliseconds. */
const quietWaitMs = 2000;
const dayMs = 86_400_000;
/** As in the library, to which only a time that was asked for is passed: that one outlasts a process. */
const ttlMsDefault = { lock: 10_000, lead: 5000 };

const help = `
The command finds its fence in QUORATE_FENCE, and the name in QUORATE_LOCK or QUORATE_LEAD.
Signals and its exit status are passed on. This does not work on Windows.
Until it runs, SIGINT, SIGTERM, SIGQUIT and SIGHUP end the wait.
If the lock is lost, it and its children get SIGTERM, and SIGKILL a tenth of --ttl-ms later.
The same happens if a higher priority takes over, or if quorate is killed or stopped. After a loss, lead
waits for its next turn. The command runs in a process group of its own, with the input and output of
quorate, but cannot open /dev/tty. When it exits, the rest of its group is killed, and the lock is released.
The status is 128 plus the number of a signal that ended it, 126 if it cannot be run, and 127 if it is not found.`;

const leadStatuses = `
Exit status: that of the command, if it ends by itself. Otherwise:
  2 wrong usage    3 unavailable, the command was not run
  4 unknown: a request was sent and may or may not take effect`;

const lockStatuses = `${leadStatuses}
  6 the lock was still taken after --wait-ms    7 the lock was lost, so the command was ended`;

/** Adds the commands that run another one in only one place. */
export function addLockCommands(program: Command, done: Done): void {
  const add = (kind: "lock" | "lead"): Command =>
    addClientOptions(
      program.command(`${kind} <name> <command...>`).addHelpText("after", help),
      callTimeoutMs,
      kind === "lock" ? lockStatuses : leadStatuses,
    )
      .usage("[options] <name> -- <command...>")
      .option(
        "--ttl-ms <ms>",
        `how long others wait if this process falls silent (default: ${ttlMsDefault[kind]})`,
        integer(100, dayMs),
      )
      .action(async (name: string, argv: string[], settings: Settings) => {
        done(await new Wrapper(kind, name, argv, settings).run());
      });
  add("lock")
    .description("run a command while holding a lock")
    .option(
      "--holders <count>",
      "how many may hold the lock at once (default: 1)",
      integer(1, 1000),
    )
    .option(
      "--wait-ms <ms>",
      "how long to wait for the lock before exiting with 6; may be 0 (default: for ever)",
      integer(0, dayMs),
    );
  add("lead")
    .description("keep a command running in one place of several")
    .option(
      "--priority <number>",
      "take over from a leader with a lower priority (default: 0)",
      integer(0, 1e9),
    );
}

/** One run of either command. */
class Wrapper {
  readonly #kind: "lock" | "lead";
  readonly #name: string;
  readonly #argv: readonly string[];
  readonly #settings: Settings;
  /** Tells the command what it runs within. */
  readonly #variable: string;
  readonly #waiting = new AbortController();
  #kept: GuardedCommand | undefined;
  #interruption: NodeJS.Signals | undefined;
  #waitTimer: NodeJS.Timeout | undefined;

  constructor(kind: "lock" | "lead", name: string, argv: readonly string[], settings: Settings) {
    this.#kind = kind;
    this.#name = name;
    this.#argv = argv;
    this.#settings = settings;
    this.#variable = `QUORATE_${kind.toUpperCase()}`;
  }

  /** Resolves with the exit status. */
  async run(): Promise<number> {
    if (process.platform === "win32") {
      throw new CommandError(`this needs process groups: on Windows, use store.${this.#kind}`);
    }
    if (process.env[this.#variable] === this.#name) {
      // What the holder has started in the background inherits the variable, and may well wait its turn.
      process.stderr.write(
        `quorate: this was started within ${shown(`${this.#kind} ${this.#name}`)}, ` +
          "which is not re-entrant: if the outer command waits for this one, that is a deadlock\n",
      );
    }
    const pass = (signal: NodeJS.Signals): void => this.#kept?.pass(signal);
    const interrupt = (signal: NodeJS.Signals): void => {
      this.#interruption = signal;
      if (this.#kept === undefined) this.#waiting.abort();
      else pass(signal);
    };
    const ifMeant = hangupFilter();
    // To a command that runs, it may mean that it should read its files again.
    const hangUp = (): void =>
      ifMeant(() => (this.#kept !== undefined || isUnderNohup() ? pass : interrupt)("SIGHUP"));
    process.on("SIGHUP", hangUp);
    for (const signal of endingSignals) process.on(signal, interrupt);
    for (const signal of otherSignals) process.on(signal, pass);
    try {
      return await withStore(this.#settings, async (store) => {
        // A wrong address must not look like a lock that is taken.
        await store.get("_quorate/", { signal: this.#waiting.signal });
        this.#waitTimer = setTimeout(() => void this.#tellOfWait(store), quietWaitMs);
        return this.#kind === "lock" ? this.#lock(store) : this.#lead(store);
      });
    } catch (error) {
      if (this.#interruption === undefined || error instanceof CommandError) throw error;
      return statusAfter(this.#interruption);
    } finally {
      clearTimeout(this.#waitTimer);
      process.off("SIGHUP", hangUp);
      for (const signal of endingSignals) process.off(signal, interrupt);
      for (const signal of otherSignals) process.off(signal, pass);
    }
  }

  async #lock(store: Store): Promise<number> {
    const name = this.#name;
    const { ttlMs, holders, waitMs = Infinity, timeoutMs } = this.#settings;
    const options = { ttlMs, holders, signal: this.#waiting.signal };
    const tryOnce = (): Promise<Tenure | undefined> =>
      store.tryLock(name, { ...options, timeoutMs });
    const lock = await (waitMs === 0
      ? tryOnce()
      : store.lock(name, { ...options, timeoutMs: waitMs }).catch((error: unknown) => {
          // This tells a lock that is taken from a group that does not answer.
          if (error instanceof RaftError && error.code === "unavailable") return tryOnce();
          throw error;
        }));
    if (lock === undefined) {
      clearTimeout(this.#waitTimer);
      const holder = await this.#holder(store);
      const by = holder === undefined ? "" : `: it is held by ${holder}`;
      throw new CommandError(`the lock ${name} is taken${by}`, exitStatus.unmet);
    }
    // Closing the store releases it.
    const status = await this.#execute(lock);
    if (status !== undefined) return status;
    throw new CommandError(`the lock ${name} was lost, so the command was ended`, exitStatus.lost);
  }

  async #lead(store: Store): Promise<number> {
    const { ttlMs, priority } = this.#settings;
    const { signal } = this.#waiting;
    let status: number | undefined;
    const work = async (tenure: Tenure): Promise<void> => {
      status = await this.#execute(tenure);
      if (status !== undefined || this.#interruption !== undefined) this.#waiting.abort();
      else process.stderr.write(`quorate: no longer leads ${this.#name}; waiting to lead again\n`);
    };
    while (!signal.aborted) await store.lead(this.#name, work, { ttlMs, priority, signal });
    return status ?? statusAfter(this.#interruption ?? "SIGTERM");
  }

  async #tellOfWait(store: Store): Promise<void> {
    const holder = await this.#holder(store);
    if (holder === undefined || this.#kept !== undefined) return;
    const subject = `${this.#kind === "lock" ? "the lock" : "the leadership of"} ${this.#name}`;
    process.stderr.write(`quorate: waiting for ${subject}, which is held by ${holder}\n`);
  }

  /** Who is in the way, and since when; undefined if nobody is, or the group does not say so in time. */
  async #holder(store: Store): Promise<string | undefined> {
    // The outcome is known without this, so it may take only a tenth as long as other calls.
    const timeoutMs = Math.ceil(this.#settings.timeoutMs / 10);
    const options = { name: this.#name, timeoutMs, signal: this.#waiting.signal };
    const listing = this.#kind === "lock" ? store.locks(options) : store.leaders(options);
    const status = (await listing.catch(ignoreError))?.items[0];
    return status && holdersText(status.holders, status.holderCount);
  }

  async #execute({ signal, fence }: Tenure): Promise<number | undefined> {
    clearTimeout(this.#waitTimer);
    const env = { ...process.env, QUORATE_FENCE: String(fence), [this.#variable]: this.#name };
    const { ttlMs = ttlMsDefault[this.#kind] } = this.#settings;
    this.#kept = runGuarded(this.#argv, env, signal, ttlMs);
    try {
      return await this.#kept.ended;
    } finally {
      this.#kept = undefined;
    }
  }
}
