import type { NodeId } from "@quorate/core";
import type { Finding, FindingCode, Severity } from "@quorate/runtime";
import type { VNode } from "preact";
import { useContext, useMemo, useState } from "preact/hooks";
import { ShownNaming } from "../parts/naming.ts";
import { Logs } from "../parts/logs.tsx";
import { GroupMap } from "../parts/map.tsx";
import { timeOfDay } from "./calls/words.ts";
import { Charts } from "./charts.tsx";
import { jobLink } from "./coordination/job-state.ts";
import { Database } from "./database.tsx";
import { FormingCards } from "./forming-cards.tsx";
import { type GroupHistory, type MemberEvent, narrowed } from "./history.ts";
import { visibleText } from "./keys/escapes.ts";
import { Members } from "./members.tsx";
import { sceneOf } from "./scene.ts";
import type { Verdict } from "./verdict.ts";

/** What the details are drawn from. */
interface DetailsProps {
  readonly history: GroupHistory;
  readonly verdict: Verdict;
  readonly mayWrite: boolean;
}

/** What the instances' tiles show, without moving the page at each step of a deploy. */
const onTiles: ReadonlySet<FindingCode> = new Set([
  "instance_joining",
  "instance_leaving",
  "instance_silent",
]);

/** All that there is to see of a live group, the most urgent first. */
export function Details({ history, verdict, mayWrite }: DetailsProps): VNode {
  const [selected, setSelected] = useState<NodeId | undefined>(undefined);
  const { update, events } = history;
  const { forming, leader } = verdict;
  const { title } = useContext(ShownNaming);
  const onSelect = (id: NodeId): void => setSelected(id === selected ? undefined : id);
  // Fifty logs or lines would tell nothing: of the learners, only the selected one is drawn.
  const { map, detailed, scene } = useMemo(() => {
    const votes = (id: NodeId): boolean => forming?.instances.get(id)?.isVoter ?? true;
    const hasVoters = update.members.some(({ id }) => votes(id));
    const isMapped = (id: NodeId): boolean => !hasVoters || votes(id) || id === leader;
    const some = narrowed(history, (id) => isMapped(id) || id === selected);
    return { map: sceneOf(narrowed(history, isMapped)), detailed: some, scene: sceneOf(some) };
  }, [history, selected]);
  const findings = update.findings.filter(
    ({ code, severity }) => severity !== "info" || !onTiles.has(code),
  );
  return (
    <>
      {findings.length > 0 && <Findings findings={findings} />}
      {forming && <FormingCards group={forming} {...{ leader, selected, onSelect }} />}
      <div class="split scene">
        <section class="card">
          <h2>{forming ? "Voters" : `${title}s`}</h2>
          <GroupMap scene={map} selected={selected} onSelect={onSelect} />
        </section>
        <section class="card">
          <h2>Logs</h2>
          <Logs scene={scene} lagging={[...verdict.lags.keys()]} />
        </section>
      </div>
      <Charts history={detailed} />
      <Members update={update} verdict={verdict} selected={selected} mayWrite={mayWrite} />
      <Database update={update} />
      <Events events={events} />
    </>
  );
}

function Level({ severity }: { readonly severity: Severity }): VNode {
  return <span class={`badge ${severity === "info" ? "muted" : severity}`}>{severity}</span>;
}

/** What is wrong, and what to do. */
export function Findings({ findings }: { readonly findings: readonly Finding[] }): VNode {
  return (
    <section class="card">
      <h2>Findings</h2>
      <ul class="findings">
        {findings.map(({ code, severity, message, remedy, subject }) => (
          <li>
            <Level severity={severity} />
            <div>
              <p>
                {visibleText(message)} <code class="muted">{code}</code>{" "}
                {code.startsWith("job_") && (
                  <a href={subject === undefined ? "#jobs" : jobLink(subject)}>See the runs</a>
                )}
              </p>
              {remedy !== "" && (
                <p class="muted">
                  <b>What to do:</b> {remedy}
                </p>
              )}
            </div>
          </li>
        ))}
      </ul>
    </section>
  );
}

function Events({ events }: { readonly events: readonly MemberEvent[] }): VNode {
  return (
    <section class="card">
      <h2>Events</h2>
      {events.length === 0 ? (
        <p class="muted">Nothing has happened lately.</p>
      ) : (
        <ol class="events" tabIndex={0} aria-label="Events, newest first">
          {events.map(({ atMs, severity, text }) => (
            <li>
              <time class="muted">{timeOfDay(atMs)}</time>
              <span>
                {severity !== "info" && <Level severity={severity} />} {text}
              </span>
            </li>
          ))}
        </ol>
      )}
    </section>
  );
}
