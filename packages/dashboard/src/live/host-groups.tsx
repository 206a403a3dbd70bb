import { signal } from "@preact/signals";
import { none } from "@quorate/core";
import type { GroupSummary } from "@quorate/host";
import type { VNode } from "preact";
import { formatCount } from "../parts/format.ts";
import { Pager } from "./calls/pager.tsx";
import { counted } from "./calls/words.ts";
import { Name } from "./coordination/parts.tsx";

const pageLength = 10;
/** How many groups the grid draws. */
const cellCountMax = 2048;
const tones = ["error", "warning", "good"] as const;

/** What was searched for, and the page of the list, outlast a look at one group. */
const place = signal({ search: "", page: 0 });

/** The groups on the hosts: all in a grid, and a page of them in a list, those in trouble first. */
export function HostGroups({ groups }: { readonly groups: readonly GroupSummary[] }): VNode {
  const { search, page: wanted } = place.value;
  const setPage = (page: number): void => void (place.value = { search, page });
  const found = groups.filter(({ name }) => name.toLowerCase().includes(search.toLowerCase()));
  const urgent = tones.flatMap((tone) => found.filter((group) => group.tone === tone));
  const page = Math.max(0, Math.min(wanted, Math.ceil(found.length / pageLength) - 1));
  const hasMore = (page + 1) * pageLength < found.length;
  return (
    <section class="card">
      <div class="row titled">
        <h2>Groups</h2>
        <span class="muted">
          {search !== "" && `${formatCount(found.length)} of `}
          {counted(groups.length, "group")}
        </span>
        <input
          type="search"
          aria-label="Names that contain"
          placeholder="Name contains"
          spellcheck={false}
          autocapitalize="off"
          value={search}
          onInput={({ currentTarget }) => (place.value = { search: currentTarget.value, page: 0 })}
        />
      </div>
      {found.length === 0 ? (
        <p class="muted">{groups.length === 0 ? "No group has been created." : "None here."}</p>
      ) : (
        <div class="split groups">
          <Grid groups={found.length > cellCountMax ? urgent.slice(0, cellCountMax) : found} />
          <div class="stack">
            <List groups={urgent.slice(page * pageLength, (page + 1) * pageLength)} />
            <div class="row ends">
              <Pager
                back={page > 0 ? () => setPage(page - 1) : undefined}
                forth={hasMore ? () => setPage(page + 1) : undefined}
              />
            </div>
          </div>
        </div>
      )}
    </section>
  );
}

function linkTo({ name }: GroupSummary): string {
  return `#live&group=${encodeURIComponent(name).replaceAll("%2F", "/")}`;
}

function wordsOf({ tone, leader, isMoving }: GroupSummary): readonly [string, string] {
  if (tone === "error") return [tone, leader === none ? "no leader" : "failing"];
  if (isMoving) return ["busy", "moving"];
  return [tone, tone === "good" ? "ok" : "at risk"];
}

/** A square for each group. The list tells the same to those who use a keyboard or a screen reader. */
function Grid({ groups }: { readonly groups: readonly GroupSummary[] }): VNode {
  const rateMax = Math.max(1, ...groups.map(({ rate }) => rate));
  return (
    <div class="stack" aria-hidden="true">
      <div class={groups.length > 400 ? "cells small" : "cells"}>
        {groups.map((group) => (
          <a
            key={group.name}
            href={linkTo(group)}
            tabIndex={-1}
            title={group.name}
            class={wordsOf(group)[0]}
            style={{ "--share": (group.rate / rateMax).toFixed(1) }}
          />
        ))}
      </div>
      <ul class="legend cells-legend">
        {[
          ["good", "idle"],
          ["good loaded", "busy"],
          ["busy", "moving"],
          ["warning", "at risk"],
          ["error", "no leader, or failing"],
        ].map(([looks, words]) => (
          <li>
            <i class={looks} /> {words}
          </li>
        ))}
      </ul>
    </div>
  );
}

function List({ groups }: { readonly groups: readonly GroupSummary[] }): VNode {
  const row = (group: GroupSummary): VNode => {
    const [tone, words] = wordsOf(group);
    return (
      <tr key={group.name}>
        <th scope="row">
          <a href={linkTo(group)}>
            <Name name={group.name} />
          </a>
        </th>
        <td>
          <span class={`badge ${tone}`}>{words}</span>
        </td>
        <td>{group.leader === none ? "–" : `host ${group.leader}`}</td>
        <td>{group.hosts.join(", ")}</td>
        <td>{formatCount(group.rate)}</td>
      </tr>
    );
  };
  return (
    <div class="members" role="group" aria-label="Groups" tabIndex={0}>
      <table>
        <thead>
          <tr>
            {["Group", "State", "Leader", "Hosts", "Entries per second"].map((name) => (
              <th scope="col">{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>{groups.map(row)}</tbody>
      </table>
    </div>
  );
}
