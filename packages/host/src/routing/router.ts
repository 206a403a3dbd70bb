import { asError, type NodeId, none, RaftError, unreachable } from "@quorate/core";
import { Deadlines, type Replica, type SharedPath } from "@quorate/runtime";
import type { GroupPlace } from "../api/groups.ts";
import type { GroupLimits } from "../api/host.ts";
import type { GroupId } from "../api/ids.ts";
import type { HostPorts, Requests, ValueBytes } from "../api/ports.ts";
import { decodeRouted, encodeReply, type Reply, type Routed } from "./codec.ts";
import { Handle } from "./handle.ts";
import { type Copy, Route, transferOn, withoutEnd } from "./route.ts";
import { encodeThrown, encodeValue } from "./values.ts";
import { HandleView } from "./view.ts";

/** The limits of a group, which also hold for the calls that go to other hosts. */
export interface HandleOptions extends GroupLimits {
  /** The id of this host. */
  readonly host: NodeId;
  /** What the program gave as the state machine. */
  readonly givenMachine?: unknown;
}

/** Brings the calls to a group to a copy of it, on this host or another. A group keeps one `GroupPlace`. */
export class Router {
  readonly #requests: Requests;
  readonly #ports: Pick<HostPorts, "clock" | "random" | "values">;
  readonly #deadlines: Deadlines;
  readonly #routes = new WeakMap<GroupPlace, Route>();
  readonly #handles = new Set<Handle>();
  /** The handle that the views of each group share. */
  readonly #shared = new WeakMap<GroupPlace, Handle>();
  readonly #path: SharedPath = { userCount: 0 };

  constructor(requests: Requests, ports: Pick<HostPorts, "clock" | "random" | "values">) {
    this.#requests = requests;
    this.#ports = ports;
    this.#deadlines = new Deadlines(ports.clock, (work) => work());
  }

  /** Takes the calls of other hosts to the copies here. */
  serve(placeOf: (id: GroupId) => GroupPlace | undefined): void {
    this.#requests.serve("route", async (_from, request, timeoutMs) => {
      const call = decodeRouted(request);
      const place = placeOf(call.group);
      return serve(place && this.#routeOf(place), call, timeoutMs, this.#ports.values);
    });
  }

  /**
   * A new view of the group. Closing it ends neither other views nor the copy here. The `options` of the
   * first view count for all.
   */
  viewOf<Query, Answer>(place: GroupPlace, options: HandleOptions): Replica<Query, Answer> {
    const shared = this.#shared.get(place) ?? this.newHandle(place, options);
    this.#shared.set(place, shared);
    const view: Replica<unknown, unknown> = new HandleView(shared, () =>
      this.newHandle(place, options),
    );
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- its state machine has these types
    return view as Replica<Query, Answer>;
  }

  /** A new handle of the group. Closing it ends its calls, but neither other handles nor the copy here. */
  newHandle(place: GroupPlace, options: HandleOptions): Handle {
    const { clock, random, values } = this.#ports;
    const handle: Handle = new Handle({
      id: options.host,
      route: this.#routeOf(place),
      requests: this.#requests,
      clock,
      values,
      deadlines: this.#deadlines,
      limits: options,
      path: this.#path,
      retryMs: options.retryMs ?? 20,
      offset: random.uint32(),
      onEnd: () => this.#handles.delete(handle),
    });
    this.#handles.add(handle);
    return handle;
  }

  /** Returns the copy of the group here if it votes, and throws `unavailable` otherwise. */
  votingCopyOf(place: GroupPlace): Copy {
    const route = this.#routeOf(place);
    if (route.copy === undefined) throw route.absence();
    return route.copy;
  }

  /** Closes all handles. Call it before the copies are closed, so that their callers learn of the end. */
  close(): void {
    for (const handle of [...this.#handles]) void handle.close();
    this.#deadlines.clear();
  }

  #routeOf(place: GroupPlace): Route {
    let route = this.#routes.get(place);
    if (route === undefined) this.#routes.set(place, (route = new Route(place)));
    return route;
  }
}

/** How much sooner than its caller a copy gives up, at most, so that "not-applied" arrives in time. */
const returnMsMax = 50;
const noBytes = new Uint8Array(0);

type Result = Omit<Reply, "leader" | "term">;

/** Makes the call of another host on the copy here, and returns the reply. */
async function serve(
  route: Route | undefined,
  call: Routed,
  timeoutMs: number,
  values: ValueBytes,
): Promise<Uint8Array> {
  let result: Result;
  try {
    const leftMs = timeoutMs - Math.min(returnMsMax, timeoutMs / 10);
    result = await make(copyFor(route, call), call, leftMs, values);
  } catch (thrown) {
    result = failureOf(withoutEnd(thrown), call, values);
  }
  const { leader = none, term = 0 } = route?.copy === undefined ? {} : route;
  return encodeReply({ leader, term, ...result });
}

/** Throws `unavailable` if the caller had better ask another host. */
function copyFor(route: Route | undefined, { method, consistency }: Routed): Copy {
  if (route === undefined) throw new RaftError("unavailable", "it does not know the group yet");
  if (route.copy === undefined) throw route.absence();
  // This copy may be cut off from the others. If the call waited here, it could not go to them.
  if (route.leader === none && method !== "snapshot" && consistency !== "local") {
    throw new RaftError("unavailable", "it knows no leader");
  }
  return route.copy;
}

async function make(
  copy: Copy,
  { method, payload = noBytes, consistency, stalenessMsMax, atLeast, to }: Routed,
  timeoutMs: number,
  values: ValueBytes,
): Promise<Result> {
  switch (method) {
    case "propose": {
      const { index, result } = await copy.propose(payload, { timeoutMs });
      return { index, payload: result };
    }
    case "read": {
      const options = { timeoutMs, consistency, stalenessMsMax, atLeast };
      const { index, answer } = await copy.read(values.decode(payload), options);
      return { index, payload: encodeValue(values, "the answer to a query", answer) };
    }
    case "transfer":
      return { index: await transferOn(copy, to, { timeoutMs }), payload: noBytes };
    case "snapshot": {
      const { index, term, bytes } = await copy.snapshot({ timeoutMs });
      return { index, payload: values.encode([term, bytes]) };
    }
    case "probe":
      return { index: none, payload: noBytes };
    default:
      return unreachable(method);
  }
}

function failureOf(thrown: unknown, { method }: Routed, values: ValueBytes): Result {
  if (thrown instanceof RaftError) return { index: none, payload: noBytes, error: thrown };
  if (method === "read") {
    return { index: none, payload: encodeThrown(values, thrown), isThrown: true };
  }
  const error = new RaftError("state_machine_failed", asError(thrown).message);
  return { index: none, payload: noBytes, error };
}
