import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { MissedFailures } from "../live/calls/dialog.tsx";
import { leaveCount } from "../live/calls/token.ts";
import { hasStore, isOfHosts } from "../live/source.ts";
import { isLiveTab, LiveView } from "../live/view.tsx";
import { servedBy } from "../parts/served.ts";
import { Unopened } from "../player/view.tsx";
import { OpenPage, StoryList } from "./pages.tsx";
import type { Route, Router } from "./route.ts";
import { RunView } from "./run-view.tsx";

const tabs = {
  overview: ["Overview", "#overview"],
  live: ["Live", "#live"],
  jobs: ["Jobs", "#jobs"],
  locks: ["Locks", "#locks"],
  keys: ["Keys", "#keys"],
  group: ["Simulate", "#nodes=5"],
  stories: ["Stories", "#stories"],
  open: ["Open", "#open"],
} as const;

type Tab = keyof typeof tabs;

const simulatorTabs = ["group", "stories", "open"] as const;

/** The whole page. */
export function App({ router }: { readonly router: Router }): JSX.Element {
  const route = router.route.value;
  const current = tabOf(route);
  const title = labelOf(current);
  useEffect(() => {
    document.title = `${title} · Quorate`;
  }, [title]);
  return (
    <>
      <header>
        <h1>Quorate</h1>
        <nav>
          {tabsBeside(current).map((tab) => (
            <a key={tab} href={tabs[tab][1]} aria-current={tab === current ? "page" : undefined}>
              {labelOf(tab)}
            </a>
          ))}
        </nav>
      </header>
      <main>
        <MissedFailures />
        {viewOf(route, router)}
      </main>
    </>
  );
}

/** An application's page has the simulator's tabs only while a link has led to one of them. */
function tabsBeside(current: Tab): readonly Tab[] {
  const server = servedBy();
  if (server === "files") return simulatorTabs;
  const others = server === "node" || !isLiveTab(current) ? simulatorTabs : [];
  if (isOfHosts.value) return ["live", ...others];
  if (!hasStore.value) return ["overview", "live", ...others];
  return server === "node"
    ? ["overview", "live", "jobs", "locks", "keys", ...others]
    : ["overview", "jobs", "locks", "keys", "live", ...others];
}

function labelOf(tab: Tab): string {
  const isBesideOverview = tab === "live" && servedBy() === "application" && !isOfHosts.value;
  return isBesideOverview ? "Details" : tabs[tab][0];
}

function viewOf(route: Route, router: Router): JSX.Element {
  switch (route.kind) {
    case "overview":
    case "live":
    case "jobs":
    case "locks":
    case "keys":
      return (
        <LiveView
          key={`${leaveCount.value} ${route.group ?? ""}`}
          tab={route.kind}
          group={route.group}
        />
      );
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

function tabOf(route: Route): Tab {
  if (route.kind === "overview" && isOfHosts.value) return "live";
  if (route.kind === "unopened") return "open";
  if (route.kind !== "run") return route.kind;
  const { kind } = route.place.origin;
  return kind === "group" ? kind : kind === "story" ? "stories" : "open";
}
