import type { Watcher } from "./backup/watcher.ts";
import type { Folder } from "./folder.ts";
import { formatsOf, type InstanceOptions } from "./options.ts";
import type { Prober } from "./prober.ts";
import type { Replicas } from "./replicas.ts";
import { randomHex } from "./rules/origin.ts";
import type { Announcement, InstanceMembership } from "./rules/view.ts";

/** Composes the current announcement of an instance, and owns its token. */
export class Announcer<Query, Reply> {
  /**
   * Whether the log with which the instance has started was last used elsewhere. Undefined for a later log.
   */
  hasMoved: boolean | undefined;
  /** What a person has ordered this instance to do, while that order is in force. */
  order: "continue" | "resume" | undefined;
  readonly #watcher: Watcher | undefined;
  readonly #options: InstanceOptions<Query, Reply>;
  readonly #folder: Folder;
  readonly #replicas: Replicas<Query, Reply>;
  readonly #prober: () => Pick<Prober, "known" | "service">;
  readonly #startedAt: number;
  readonly #since: number;
  #token: string;

  constructor(
    options: InstanceOptions<Query, Reply>,
    folder: Folder,
    replicas: Replicas<Query, Reply>,
    prober: () => Pick<Prober, "known" | "service">,
    watcher: Watcher | undefined,
  ) {
    this.#watcher = watcher;
    this.#options = options;
    this.#folder = folder;
    this.#replicas = replicas;
    this.#prober = prober;
    this.#startedAt = Math.max(0, Math.floor(options.clock.wall()));
    this.#since = options.clock.now();
    this.#token =
      folder.state.kind === "accepted" ? folder.state.token : randomHex(options.random, 16);
  }

  get token(): string {
    return this.#token;
  }

  get announcement(): Announcement {
    const { clock, endpoint, onLoss } = this.#options;
    const { state } = this.#folder;
    const { member } = this.#replicas;
    return {
      token: this.#token,
      address: endpoint.address,
      startedAt: this.#startedAt,
      ageMs: Math.floor(clock.now() - this.#since),
      hasMoved: this.hasMoved,
      format: formatsOf(this.#options).newest,
      continues: onLoss === "continue" || this.order === "continue",
      isOrdered: this.order === "continue",
      watch: this.#watcher?.watch,
      backup: this.#watcher === undefined ? "" : this.#watcher.backupName,
      known: member?.isInTouch === true ? member.network.addresses : this.#prober().known,
      accepted: state.kind === "accepted" ? state.founding.origin : undefined,
      member: member?.membership ?? this.#unopened(),
      ...this.#prober().service,
    };
  }

  /** Draws a new token when the instance gives up its log, so that an old founding cannot reuse its id. */
  renew(): void {
    this.hasMoved = undefined;
    this.#token = randomHex(this.#options.random, 16);
  }

  /**
   * Returns the membership for a log that has not been opened yet. It claims the best possible log, so that
   * no other instance founds or continues a group in the meantime.
   */
  #unopened(): InstanceMembership | undefined {
    const { state } = this.#folder;
    if (!this.#folder.hasLog) return undefined;
    return {
      origin: state.kind === "member" ? state.origin : "",
      id: state.kind === "member" ? state.id : 1,
      last: { term: Number.MAX_SAFE_INTEGER, index: Number.MAX_SAFE_INTEGER },
      leaderlessMs: 0,
      standing: state.kind === "member" ? state.standing : undefined,
    };
  }
}
