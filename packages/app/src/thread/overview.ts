import type { Link, Remote } from "@quorate/coordinate";
import { ignoreError } from "@quorate/core";
import type { Replica } from "@quorate/runtime";
import {
  GroupOverview,
  type GroupView,
  type SentView,
  ViewReceiver,
  ViewSender,
} from "@quorate/server/internal";
import type { OverviewProtocol } from "./protocol.ts";

type Viewer = (view: GroupView) => void;

/** Serves `overview` on the member's thread. */
export function serveOverview(
  link: Link,
  overview: GroupOverview,
  replica: Pick<Replica<never, unknown>, "status">,
): void {
  const addViewer = overview.serve(() => replica.status());
  let viewing: Viewing | undefined;
  link.serve<OverviewProtocol>({
    nextGroupView: () => (viewing ??= new Viewing(addViewer)).next(),
    stopViewing: () => {
      viewing?.stop();
      viewing = undefined;
    },
  });
}

/** The views for an application that has viewers. Only the latest one waits until it is asked for. */
class Viewing {
  readonly #sender = new ViewSender();
  readonly #removeViewer: () => void;
  #unread: GroupView | undefined;
  #answer: ((view: SentView | undefined) => void) | undefined;

  constructor(addViewer: (viewer: Viewer) => () => void) {
    this.#removeViewer = addViewer((view) => {
      this.#unread = view;
      this.#pass();
    });
  }

  next(): Promise<SentView | undefined> {
    return new Promise((resolve) => {
      this.#answer = resolve;
      this.#pass();
    });
  }

  stop(): void {
    this.#removeViewer();
    this.#answer?.(undefined);
  }

  #pass(): void {
    if (this.#answer === undefined || this.#unread === undefined) return;
    this.#answer(this.#sender.send(this.#unread));
    this.#answer = undefined;
    this.#unread = undefined;
  }
}

/** The viewers on the application's thread, and what they were last shown. */
interface Audience {
  readonly viewers: Set<Viewer>;
  latest?: GroupView;
}

/** The overview of a member on another thread. It can be served, but starts no replica. */
export class RemoteOverview extends GroupOverview {
  readonly #remote: Remote<OverviewProtocol>;
  /** Undefined while there are no viewers. */
  #audience: Audience | undefined;

  constructor(link: Link) {
    super();
    this.#remote = link.remote();
  }

  override serve(): (viewer: Viewer) => () => void {
    return (viewer) => {
      const audience = this.#audience ?? { viewers: new Set<Viewer>() };
      audience.viewers.add(viewer);
      if (audience.latest !== undefined) viewer(audience.latest);
      if (this.#audience === undefined) void this.#show((this.#audience = audience));
      return () => {
        if (!audience.viewers.delete(viewer) || audience.viewers.size > 0) return;
        this.#audience = undefined;
        this.#remote.tell("stopViewing", []);
      };
    };
  }

  async #show(audience: Audience): Promise<void> {
    const receiver = new ViewReceiver();
    while (audience.viewers.size > 0) {
      const sent = await this.#remote.waitFor("nextGroupView", []).catch(ignoreError);
      if (sent === undefined) return;
      const view = (audience.latest = receiver.receive(sent));
      for (const viewer of audience.viewers) viewer(view);
    }
  }
}
