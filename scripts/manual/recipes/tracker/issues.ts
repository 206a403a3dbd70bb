import { type Connected, RaftError } from "quorate/connect";
import { createElement, type ReactNode } from "react";
import { useIsCurrent, useLive } from "../../../../examples/recipes/use-live.ts";
import type { tracker } from "./definition.ts";

/** Shows all that the hooks tell. The filter is a new object at each render. */
export function Issues(props: { client: Connected<typeof tracker>; prefix: string }): ReactNode {
  const { data, error, isCurrent } = useLive(props.client, "list", { prefix: props.prefix });
  const words = [
    data?.join() ?? "loading",
    isCurrent ? "current" : "stale",
    useIsCurrent(props.client) ? "online" : "offline",
    ...(error instanceof RaftError ? [error.code] : []),
  ];
  return createElement("p", null, words.join(" "));
}
