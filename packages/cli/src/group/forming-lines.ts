import { styleText } from "node:util";
import type { NodeStatus } from "@quorate/client";
import {
  arbiterInWords,
  backupInWords,
  instancesOf,
  named,
  nextLoss,
  type InstanceWithRole,
} from "@quorate/runtime";
import Table from "cli-table3";
import { printable } from "../shell/printable.ts";
import type { NodeReport } from "./node-report.ts";

type Said = Pick<
  NodeStatus,
  "id" | "role" | "term" | "leader" | "confState" | "appliedIndex" | "forming" | "store"
>;

const healthText: Record<InstanceWithRole["health"], () => string> = {
  healthy: () => "healthy",
  behind: () => styleText("yellow", "catching up"),
  silent: () => styleText("red", "silent"),
};

/**
 * All instances of a group that forms itself, its arbiter and its backups. Any one member that is in touch
 * with the leader knows these, and the leader knows them best.
 */
export function formingLines(statuses: readonly Said[]): string[] {
  const [best] = statuses
    .filter((status) => nextLoss(status) !== undefined)
    .toSorted(
      (a, b) => b.term - a.term || Number(b.role === "leader") - Number(a.role === "leader"),
    );
  if (best === undefined) return arbiterLines(statuses);
  const table = new Table({
    head: ["instance", "node", "role", "health", "zone", "host"],
    colAligns: ["left", "right", "left", "left", "left", "left"],
    style: { head: [], border: [], compact: true },
  });
  for (const { id, name = "", isVoter, isLeaving, health, zone, host } of instancesOf(best)) {
    const role = id === best.leader ? "leader" : isVoter ? "voter" : "learner";
    const part = isLeaving ? `${role}, leaving` : role;
    const places = [zone, host].map((place) => printable(place) || "-");
    table.push([printable(name) || "-", id, part, healthText[health](), ...places]);
  }
  return [table.toString(), ...arbiterLines([best, ...statuses]), ...backupLines(best)];
}

/** The arbiter, according to the first of `statuses` whose version reports it. */
function arbiterLines(statuses: readonly Said[]): string[] {
  const [words] = statuses.flatMap(({ forming }) => (forming && arbiterInWords(forming)) ?? []);
  return words === undefined ? [] : [`arbiter: ${printable(words)}.`];
}

/** A lack of backups is pointed out only where the data directories may vanish with their instances. */
function backupLines({ forming, appliedIndex, store }: Said): string[] {
  const { backup, recovery } = forming ?? {};
  if (backup !== undefined) return [`last backup: ${backupInWords(backup, appliedIndex)}`];
  if (recovery?.hasBackupTarget !== false || recovery.isLocal || recovery.dataDirLasts) return [];
  const setting = store === undefined ? "the option backup" : "QUORATE_BACKUP";
  return [`no backups: if all instances are lost, so is the data. Set ${setting}`];
}

/** What each instance that was asked waits for, if anything. */
export function waitLines(reports: readonly NodeReport[]): string[] {
  const lines = reports.flatMap((report) => {
    const [who, waitsFor] =
      report.kind === "reached"
        ? [
            named([report.status.id], report.status.forming?.instances),
            report.status.forming?.waitsFor,
          ]
        : [report.endpoint, report.waitsFor];
    return waitsFor === undefined ? [] : [`${printable(who)} waits: ${printable(waitsFor)}`];
  });
  return [...new Set(lines)];
}
