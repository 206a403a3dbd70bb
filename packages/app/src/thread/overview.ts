import type { Link, Remote } from "@quorate/coordinate";
import type { Replica } from "@quorate/runtime";
import { GroupOverview, type GroupView } from "@quorate/server/internal";
import type { OverviewProtocol } from "./protocol.ts";

type Viewer = (view: GroupView) => void;

/** Serves `overview` on the member's thread. Only the latest view waits for the application. */
export function serveOverview(
  link: Link,
  overview: GroupOverview,
  replica: Pick<Replica<never, unknown>, "status">,
): void {
  const addViewer = overview.serve(() => replica.status());
  let removeViewer: (() => void) | undefined;
  let unread: GroupView | undefined;
  let answer: Viewer | ((view?: GroupView) => void) | undefined;
  let giveUp: (() => void) | undefined;
  const onView: Viewer = (view) => {
    unread = answer === undefined ? view : undefined;
    answer?.(view);
    answer = undefined;
  };
  link.serve<OverviewProtocol>({
    nextGroupView: () =>
      new Promise((resolve) => {
        [answer, giveUp] = [resolve, () => resolve(undefined)];
        if (unread !== undefined) onView(unread);
        removeViewer ??= addViewer(onView);
      }),
    stopViewing: () => {
      removeViewer?.();
      giveUp?.();
      [removeViewer, unread, answer, giveUp] = [undefined, undefined, undefined, undefined];
    },
  });
}

/** The overview of a member on another thread. It can be served, but starts no replica. */
export class RemoteOverview extends GroupOverview {
  readonly #remote: Remote<OverviewProtocol>;
  /** The viewers, and what they were last shown. Undefined while there are none. */
  #audience: { readonly viewers: Set<Viewer>; latest?: GroupView } | undefined;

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

  async #show(audience: { readonly viewers: Set<Viewer>; latest?: GroupView }): Promise<void> {
    while (audience.viewers.size > 0) {
      const view = await this.#remote.waitFor("nextGroupView", []).catch(() => undefined);
      if (view === undefined) return;
      audience.latest = view;
      for (const viewer of audience.viewers) viewer(view);
    }
  }
}
