import type { NodeId } from "@quorate/core";
import { Deadlines, type Replica } from "@quorate/runtime";
import type { GroupPlace } from "../api/groups.ts";
import type { GroupLimits } from "../api/host.ts";
import type { GroupId } from "../api/ids.ts";
import type { HostPorts, Requests } from "../api/ports.ts";
import { decodeRouted } from "./codec.ts";
import { Handle } from "./handle.ts";
import { Route } from "./route.ts";
import { serve } from "./serve.ts";

/** The limits of a group, which also hold for the calls that go to other hosts. */
export interface HandleOptions extends GroupLimits {
  /** The id of this host. */
  readonly host: NodeId;
}

/** Brings the calls to a group to a copy of it, on this host or another. A group keeps one `GroupPlace`. */
export class Router {
  readonly #requests: Requests;
  readonly #ports: Pick<HostPorts, "clock" | "random" | "values">;
  readonly #deadlines: Deadlines;
  readonly #routes = new WeakMap<GroupPlace, Route>();
  readonly #handles = new Set<Handle>();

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

  /** A new handle of the group. To close it ends neither other handles nor the copy here. */
  replicaOf<Query, Answer>(place: GroupPlace, options: HandleOptions): Replica<Query, Answer> {
    const { clock, random, values } = this.#ports;
    const handle: Handle = new Handle({
      id: options.host,
      route: this.#routeOf(place),
      requests: this.#requests,
      clock,
      values,
      deadlines: this.#deadlines,
      limits: options,
      retryMs: options.retryMs ?? 20,
      offset: random.uint32(),
      onEnd: () => this.#handles.delete(handle),
    });
    this.#handles.add(handle);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- its state machine has these types
    return handle as Replica<Query, Answer>;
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
