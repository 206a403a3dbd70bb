import type { IncomingMessage, ServerResponse } from "node:http";
import { ApiError } from "@quorate/client";
import { apiErrorOf } from "@quorate/client/internal";
import { ignoreError } from "@quorate/core";
import { type Finding, type GroupUpdate, ranked, type ReplicaStatus } from "@quorate/runtime";
import { type AccessRules, type Caller, rightsOf } from "@quorate/store";
import { Cursors } from "../overview/group-view.ts";
import type { GroupOverview } from "../overview/overview.ts";
import type { Viewer } from "../overview/poller.ts";
import { clientAddressOf } from "./admission/client-address.ts";
import type { HttpAnswer } from "./answer.ts";
import { endStream, streamHead } from "./event-stream.ts";

/** The options of `GET /v1/group`. */
export interface GroupStreamOptions {
  /**
   * The overview with whose companion and observer the replica was started.
   *
   * @default `GET /v1/group` is refused as `not_implemented`
   */
  readonly overview?: GroupOverview | undefined;
  /**
   * How many streams of `GET /v1/group` may be open; more are refused as `busy`. One client address may use
   * an eighth of its connections for them. They do not count towards `requestCountMax`.
   *
   * @default an eighth of `connectionCountMax`
   */
  readonly viewerCountMax?: number | undefined;
}

/** What the streams need of their server. */
export interface GroupStreamDeps {
  readonly connections: { readonly countMax: number; readonly perClientMax: number };
  status(): ReplicaStatus;
  /** Throws unless `request` may still be served. */
  check(request: IncomingMessage): void;
  mayWrite(request: IncomingMessage): boolean;
  /** Absent if the replica runs a state machine of the application's own. */
  readonly store?: {
    readonly users: { readonly access: AccessRules };
    /** What is wrong with jobs, as far as `caller` may know. */
    jobFindings(caller: Caller): Promise<readonly Finding[]>;
  };
}

/**
 * The streams of `GET /v1/group`: begins them, counts them, and ends those that may no longer be served.
 *
 * A stream begins with the last five minutes of samples and the last 100 events, which members keep only in
 * memory, and then sends each once. It ends when its token is withdrawn, or the server stops.
 */
export class GroupStreams {
  readonly #deps: GroupStreamDeps;
  readonly #view: ((viewer: Viewer) => () => void) | undefined;
  readonly #countMax: number;
  readonly #perClientMax: number;
  /** Each with the address of its client. */
  readonly #open = new Map<ServerResponse, string>();

  constructor({ overview, viewerCountMax }: GroupStreamOptions, deps: GroupStreamDeps) {
    this.#deps = deps;
    this.#view = overview?.serve(() => deps.status());
    this.#countMax = viewerCountMax ?? Math.ceil(deps.connections.countMax / 8);
    this.#perClientMax = Math.ceil(deps.connections.perClientMax / 8);
  }

  get count(): number {
    return this.#open.size;
  }

  /** Begins a stream, which lasts as long as `response`. */
  answer(response: ServerResponse, caller: Caller): HttpAnswer {
    const view = this.#view;
    if (view === undefined) {
      const advice = "give createHttpServer a GroupOverview as the option overview";
      throw new ApiError("not_implemented", `this server does not show its group: ${advice}`);
    }
    this.#deps.check(response.req);
    this.#enter(response);
    const body = async (): Promise<void> => {
      response.write("retry: 1000\n\n");
      const ofJobs = (await this.#deps.store?.jobFindings(caller)) ?? [];
      const viewer = this.#viewerOf(response, caller, ofJobs);
      if (response.destroyed || response.writableEnded) return;
      response.once("close", view(viewer));
      this.#review(response);
    };
    return { ...streamHead, body };
  }

  /** Ends the streams that may no longer be served. */
  review(): void {
    for (const response of this.#open.keys()) if (response.headersSent) this.#review(response);
  }

  #review(response: ServerResponse): void {
    try {
      this.#deps.check(response.req);
    } catch (error) {
      endStream(response, apiErrorOf(error, "read"));
    }
  }

  /** A client that does not read misses updates; the next one that it gets has their samples and events. */
  #viewerOf(response: ServerResponse, caller: Caller, first: readonly Finding[]): Viewer {
    const cursors = new Cursors();
    let ofJobs = first;
    return (groupView) => {
      if (response.destroyed || response.writableEnded || response.writableNeedDrain) return;
      const update = cursors.updateOf(groupView, this.#deps.mayWrite(response.req));
      const { store } = this.#deps;
      const ofStore = store
        ? { login: loginShown(store.users.access, caller) }
        : { hasStore: false };
      const saidBy = [update.reporter];
      const findings = ranked([...update.findings, ...ofJobs.map((one) => ({ ...one, saidBy }))]);
      response.write(
        `event: group\ndata: ${JSON.stringify({ ...update, findings, ...ofStore })}\n\n`,
      );
      // For the next update. A bug shows when the stream begins again.
      store?.jobFindings(caller).then(
        (found) => void (ofJobs = found),
        (error: unknown) => {
          ignoreError(error);
          response.destroy();
        },
      );
    };
  }

  #enter(response: ServerResponse): void {
    if (response.destroyed) throw new ApiError("aborted", "the connection has ended");
    const client = clientAddressOf(response.req.socket.remoteAddress);
    const advice = "close some, ask another node, or allow the node more connections";
    if (this.#open.size >= this.#countMax) {
      throw new ApiError(
        "busy",
        `this node serves ${this.#countMax} views of the group: ${advice}`,
      );
    }
    const ownCount = [...this.#open.values()].filter((each) => each === client).length;
    if (ownCount >= this.#perClientMax) {
      throw new ApiError("busy", `this address has ${ownCount} views of the group: ${advice}`);
    }
    this.#open.set(response, client);
    response.once("close", () => this.#open.delete(response));
  }
}

function loginShown(access: AccessRules, { user, since }: Caller): GroupUpdate["login"] {
  if (!access.isEnabled) return undefined;
  const known = access.users.get(user);
  if (known === undefined || (since > 0 && since < known.revision)) {
    return { user: undefined, isRoot: false };
  }
  const writable = rightsOf(access, { user, since })?.write;
  return { user: Buffer.from(user, "latin1").toString(), isRoot: writable === undefined, writable };
}
