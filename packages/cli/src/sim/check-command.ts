import process from "node:process";
import { styleText } from "node:util";
import {
  checkHistoryText,
  describeReport,
  HistoryError,
  type HistoryReport,
  historyTextMax,
} from "@quorate/sim";
import { CommandError, exitStatus } from "../shell/exit-status.ts";
import { readText } from "../shell/input.ts";
import type { CheckSettings } from "./check-settings.ts";

const mib = 1024 * 1024;

const statusOf: Record<HistoryReport["verdict"], number> = {
  ok: exitStatus.ok,
  illegal: exitStatus.illegal,
  unknown: exitStatus.undecided,
};

/** Checks whether the history in the file at `path`, or on standard input if that is `-`, is linearizable. */
export async function checkCommand(path: string, settings: CheckSettings): Promise<number> {
  const text = await readText(path, historyTextMax);
  const { format, model, budget, memoryMib, json } = settings;
  try {
    const report = checkHistoryText(text, {
      ...(format === undefined ? {} : { format }),
      ...(model === undefined ? {} : { model }),
      ...(budget === undefined ? {} : { stepsMax: budget }),
      ...(memoryMib === undefined ? {} : { cacheBytesMax: memoryMib * mib }),
    });
    process.stdout.write(json ? `${JSON.stringify(report)}\n` : coloured(report));
    return statusOf[report.verdict];
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    throw new CommandError(`${path}: ${error.reason}`);
  }
}

function coloured(report: HistoryReport): string {
  const { verdict } = report;
  const color = ({ ok: "green", illegal: "red", unknown: "yellow" } as const)[verdict];
  return styleText(color, verdict) + describeReport(report).slice(verdict.length);
}
