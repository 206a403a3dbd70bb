import type { JobStatus } from "@quorate/coordinate";
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { counted, distance } from "../calls/words.ts";
import { JobDetail, StateBadge } from "./job-detail.tsx";
import { jobLink } from "./job-state.ts";
import { useList } from "./lists.ts";
import { Listed, Name, NameFilter } from "./parts.tsx";

const empty = [
  "No process has scheduled a job in this group. To run one in one of your processes:",
  'schedule("0 3 * * *", "report", sendReport);',
] as const;

/** The jobs of the group, and all about one of them. */
export function Jobs({ mayWrite }: { readonly mayWrite: boolean }): VNode {
  const [prefix, setPrefix] = useState("");
  const [refreshCount, setRefreshCount] = useState(0);
  const list = useList("jobs", { prefix, refreshCount });
  const asked = useAskedName();
  const items = list.page?.items ?? [];
  // It stays, so that no other job slips under the pointer.
  const suggested = useRef<string | undefined>(undefined);
  suggested.current ??= (items.find(isTroubled) ?? items[0])?.name;
  const chosen = asked ?? suggested.current;
  const side = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    // On a narrow screen the job is below the list.
    if (asked !== undefined) side.current?.scrollIntoView({ block: "nearest" });
  }, [asked, list.page === undefined]);
  return (
    <div class={chosen === undefined ? "stack" : "split"}>
      <section class="card">
        <div class="row titled">
          <h2>Jobs</h2>
          {(!list.isWhole || items.length > 0) && (
            <NameFilter prefix={prefix} onChange={setPrefix} />
          )}
        </div>
        <Listed list={list} empty={empty}>
          {({ atMs }) => (
            <ul class="jobs" aria-label="Jobs">
              {items.map((job) => (
                <JobRow key={job.name} job={job} nowMs={atMs} isChosen={job.name === chosen} />
              ))}
            </ul>
          )}
        </Listed>
      </section>
      {chosen !== undefined && (
        <div class="stack side" ref={side}>
          <JobDetail
            key={chosen}
            name={chosen}
            {...{ refreshCount, mayWrite }}
            onChange={() => setRefreshCount((n) => n + 1)}
          />
        </div>
      )}
    </div>
  );
}

function isTroubled({ findings }: JobStatus): boolean {
  return findings.some(({ severity }) => severity !== "info");
}

function nameInAddress(): string | undefined {
  const name = new URLSearchParams(location.hash.slice(1)).get("name");
  return name === null || name === "" ? undefined : name;
}

function useAskedName(): string | undefined {
  const [name, setName] = useState(nameInAddress);
  useEffect(() => {
    const adopt = (): void => setName(nameInAddress());
    addEventListener("hashchange", adopt);
    adopt();
    return () => removeEventListener("hashchange", adopt);
  }, []);
  return name;
}

interface RowProps {
  readonly job: JobStatus;
  readonly nowMs: number;
  readonly isChosen: boolean;
}

function JobRow({ job, nowMs, isChosen }: RowProps): VNode {
  const { name, cron, nextSlot } = job;
  return (
    <li>
      <a href={jobLink(name)} aria-current={isChosen}>
        <Name name={name} />
        <StateBadge job={job} />
        <small class="muted">
          <code>{cron}</code>{" "}
          {nextSlot !== undefined && <span>due {distance(nextSlot, nowMs)}</span>}
        </small>
        <RunBars job={job} />
      </a>
    </li>
  );
}

const barCountMax = 10;

/** The last runs, oldest first: each as high as it was long. One that did not succeed has a mark below it. */
function RunBars({ job: { recent } }: { readonly job: JobStatus }): VNode {
  const runs = recent.slice(0, barCountMax);
  const longestMs = Math.max(1, ...runs.map(({ durationMs = 0 }) => durationMs));
  const goodCount = runs.filter(({ outcome }) => outcome === "succeeded").length;
  const label = `${goodCount} of ${counted(runs.length, "recent run")} succeeded`;
  return (
    <svg
      class="bars"
      viewBox="0 0 88 22"
      role="img"
      aria-label={runs.length > 0 ? label : "no runs yet"}
    >
      {Array.from({ length: barCountMax }, (_, age) => {
        const { outcome = "none", durationMs = 0 } = runs[age] ?? {};
        const height = outcome === "none" ? 2 : 4 + (12 * Math.max(0, durationMs)) / longestMs;
        const x = 9 * (barCountMax - 1 - age);
        return (
          <g class={`is-${outcome}`}>
            <rect x={x} y={16 - height} width={7} height={height} rx={1.5} />
            {(outcome === "failed" || outcome === "lost") && (
              <circle cx={x + 3.5} cy={20} r={1.75} />
            )}
          </g>
        );
      })}
    </svg>
  );
}
