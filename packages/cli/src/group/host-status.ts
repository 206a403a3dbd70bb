// What `status`, `member list` and `group list` show of hosts.
import { styleText } from "node:util";
import { ApiError } from "@quorate/client";
import { none } from "@quorate/core";
import type { HostsAnswer } from "@quorate/server/internal";
import Table from "cli-table3";
import type { ClientSettings } from "../shell/client.ts";
import { exitStatus } from "../shell/exit-status.ts";
import { printable } from "../shell/printable.ts";
import { linesOf } from "./finding-lines.ts";
import type { HostClient } from "./host-client.ts";

/** What is known from the host at one endpoint. */
export type HostsReport =
  | { readonly endpoint: string; readonly kind: "host"; readonly status: HostsAnswer }
  | { readonly endpoint: string; readonly kind: "unreachable"; readonly reason: string };

/** How many groups with trouble `status` shows. */
const troubledCountMax = 20;
const style = { head: [], border: [], compact: true };

/** Asks all endpoints at the same time. `hosts` are those at which a host runs. */
export function fetchHostsReports(
  hosts: readonly HostClient[],
  { endpoints, timeoutMs }: ClientSettings,
): Promise<HostsReport[]> {
  return Promise.all(
    endpoints.map(async (endpoint): Promise<HostsReport> => {
      const host = hosts.find((one) => one.endpoint === endpoint);
      if (host === undefined) {
        return { endpoint, kind: "unreachable", reason: "no host runs there" };
      }
      try {
        return { endpoint, kind: "host", status: await host.pollHosts(timeoutMs) };
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        return { endpoint, kind: "unreachable", reason: error.message };
      }
    }),
  );
}

/** Succeeds only if it is safe to stop a host, so that a script which restarts hosts can wait for that. */
export function exitStatusOfHosts(reports: readonly HostsReport[]): number {
  if (reports.every(({ kind }) => kind === "unreachable")) return exitStatus.unavailable;
  const isWell = reports.every((report) => report.kind === "host" && isHealthy(report.status));
  return isWell ? exitStatus.ok : exitStatus.unhealthy;
}

function isHealthy({ isReady, hosts, groups, findings }: HostsAnswer): boolean {
  const isKnown = hosts.every(({ hasAnswered }) => hasAnswered);
  // Such a group can still lose a copy, and may wait for another host for good.
  const isSafe = findings.every(
    ({ code, severity }) => code === "copies_missing" && severity === "info",
  );
  return isReady && isKnown && isSafe && groups.every(({ tone }) => tone === "good");
}

/** A line for each endpoint, and then what the first host that is not well has gathered, or else the first host. */
export function renderHostsReports(reports: readonly HostsReport[]): string {
  const lines = reports.map((report) =>
    report.kind === "host"
      ? openingOf(report.status)
      : styleText("red", `${report.endpoint} is unreachable: ${report.reason}`),
  );
  const statuses = reports.flatMap((report) => (report.kind === "host" ? [report.status] : []));
  const shown = statuses.find((status) => !isHealthy(status)) ?? statuses[0];
  if (shown !== undefined) {
    lines.push("", hostTable(shown), ...troubleLines(shown));
    for (const finding of shown.findings) lines.push(...linesOf(finding, []));
  }
  return `${lines.join("\n")}\n`;
}

function openingOf({ id, isReady, hosts, groups, findings }: HostsAnswer): string {
  const answered = hosts.filter(({ hasAnswered }) => hasAnswered).length;
  const troubled = groups.filter(({ tone }) => tone !== "good").length;
  return (
    `Host ${id} is ${isReady ? styleText("green", "ready") : styleText("yellow", "not ready")}. ` +
    `Hosts that answer: ${answered} of ${hosts.length}. Groups with trouble: ${troubled} of ${groups.length}. ` +
    `Findings: ${findings.length === 0 ? "none" : findings.length}.`
  );
}

function troubleLines({ groups }: HostsAnswer): string[] {
  const troubled = ["error", "warning"].flatMap((worst) =>
    groups.filter(({ tone }) => tone === worst),
  );
  if (troubled.length === 0) return [];
  const more = troubled.length - troubledCountMax;
  const table = groupTable(troubled.slice(0, troubledCountMax));
  return more > 0 ? [table, `and ${more} more, which quorate group list shows`] : [table];
}

/** The hosts as a table. */
export function hostTable({ hosts }: HostsAnswer): string {
  const table = new Table({
    head: ["host", "address", "state", "copies", "leaders", "moves"],
    colAligns: ["right", "left", "left", "right", "right", "right"],
    style,
  });
  for (const { id, address, isAlive, hasAnswered, isDrained, copies, leaders, moves } of hosts) {
    const life = hasAnswered ? "up" : styleText("red", isAlive ? "does not answer" : "down");
    const drain = copies > 0 ? ", draining" : ", drained";
    table.push([id, address || "unknown", life + (isDrained ? drain : ""), copies, leaders, moves]);
  }
  return table.toString();
}

/** `groups` as a table. */
export function groupTable(groups: HostsAnswer["groups"]): string {
  const table = new Table({
    head: ["id", "group", "hosts", "leader", "health"],
    colAligns: ["right", "left", "left", "right", "left"],
    style,
  });
  const health = {
    good: "good",
    warning: styleText("yellow", "warning"),
    error: styleText("red", "error"),
  };
  for (const { id, name, hosts, leader, tone, isMoving } of groups) {
    const state = health[tone] + (isMoving ? ", moving" : "");
    table.push([id, printable(name), hosts.join(", "), leader === none ? "none" : leader, state]);
  }
  return table.toString();
}
