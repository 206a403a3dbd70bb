import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { isOfHosts } from "../live/source.ts";
import { isLiveTab, LiveView } from "../live/view.tsx";
import { Unopened } from "../player/view.tsx";
import { OpenPage, StoryList } from "./pages.tsx";
import type { Route, Router } from "./route.ts";
import { RunView } from "./run-view.tsx";

const tabs = {
  live: ["Live", "#live"],
  jobs: ["Jobs", "#jobs"],
  locks: ["Locks", "#locks"],
  keys: ["Keys", "#keys"],
  group: ["Simulate", "#nodes=5"],
  stories: ["Stories", "#stories"],
  open: ["Open", "#open"],
} as const;

/** The whole page. */
export function App({ router }: { readonly router: Router }): JSX.Element {
  const route = router.route.value;
  const current = tabOf(route);
  useEffect(() => {
    document.title = `${tabs[current][0]} · Quorate`;
  }, [current]);
  return (
    <>
      <header>
        <h1>Quorate</h1>
        <nav>
          {Object.entries(tabs)
            .filter(([tab]) => router.hasGroup || !isLiveTab(tab))
            .filter(([tab]) => !isOfHosts.value || tab === "live" || !isLiveTab(tab))
            .map(([tab, [label, href]]) => (
              <a key={tab} href={href} aria-current={tab === current ? "page" : undefined}>
                {label}
              </a>
            ))}
        </nav>
      </header>
      <main>{viewOf(route, router)}</main>
    </>
  );
}

function viewOf(route: Route, router: Router): JSX.Element {
  switch (route.kind) {
    case "live":
    case "jobs":
    case "locks":
    case "keys":
      return <LiveView key={route.group} tab={route.kind} group={route.group} />;
    case "stories":
      return <StoryList />;
    case "open":
      return <OpenPage router={router} />;
    case "unopened":
      return <Unopened error={route.error} />;
    case "run":
      return <RunView parameters={route.parameters} place={route.place} />;
  }
}

function tabOf(route: Route): keyof typeof tabs {
  if (route.kind === "unopened") return "open";
  if (route.kind !== "run") return route.kind;
  const { kind } = route.place.origin;
  return kind === "group" ? kind : kind === "story" ? "stories" : "open";
}
