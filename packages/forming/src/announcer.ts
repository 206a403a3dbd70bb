import type { Folder } from "./folder.ts";
import { formatsOf, type InstanceOptions } from "./options.ts";
import type { Replicas } from "./replicas.ts";
import { randomHex } from "./rules/origin.ts";
import type { Announcement, InstanceMembership } from "./rules/view.ts";

/** What an instance says about itself. */
export class Announcer<Query, Reply> {
  readonly #options: InstanceOptions<Query, Reply>;
  readonly #folder: Folder;
  readonly #replicas: Replicas<Query, Reply>;
  readonly #answering: () => readonly string[];
  #token: string;

  /** `answering` gives the addresses of the instances in sight. */
  constructor(
    options: InstanceOptions<Query, Reply>,
    folder: Folder,
    replicas: Replicas<Query, Reply>,
    answering: () => readonly string[],
  ) {
    this.#options = options;
    this.#folder = folder;
    this.#replicas = replicas;
    this.#answering = answering;
    this.#token =
      folder.state.kind === "accepted" ? folder.state.token : randomHex(options.random, 16);
  }

  get token(): string {
    return this.#token;
  }

  get announcement(): Announcement {
    const { clusterId, endpoint, onLoss } = this.#options;
    const { state } = this.#folder;
    const { member } = this.#replicas;
    return {
      clusterId,
      token: this.#token,
      address: endpoint.address,
      format: formatsOf(this.#options).newest,
      continues: onLoss === "continue",
      known: member?.isInTouch === true ? member.network.addresses : this.#answering(),
      accepted: state.kind === "accepted" ? state.founding.origin : undefined,
      member: member?.membership ?? this.#unopened(),
    };
  }

  /** The instance gives up its log: a founding that named it must not give it the same id again. */
  renew(): void {
    this.#token = randomHex(this.#options.random, 16);
  }

  /** Until a log has been read, it forbids a founding, and is taken for the best one. */
  #unopened(): InstanceMembership | undefined {
    const { state } = this.#folder;
    if (!this.#folder.hasLog) return undefined;
    return {
      origin: state.kind === "member" ? state.origin : "",
      id: state.kind === "member" ? state.id : 1,
      last: { term: Number.MAX_SAFE_INTEGER, index: Number.MAX_SAFE_INTEGER },
      leaderlessMs: 0,
    };
  }
}
