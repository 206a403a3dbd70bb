#!/usr/bin/env node
// Searches every schedule of a small group: `--nodes 3 --terms 1 --entries 1 --crashes 1`. Build first.
import process from "node:process";
import { parseArgs } from "node:util";
import { Progress } from "@quorate/scripts/progress";
import { Counterexample, describeBound, explore } from "quorate/sim";

const usage = `usage: node scripts/explore.mjs [--nodes N] [--terms N] [--entries N] [--crashes N|any]
    [--duplicates N|any] [--heartbeats N|any] [--notices] [--reads N] [--timeouts N|any] [--led]
    [--writes-max N|any] [--gather-max N] [--states-max N]`;

function main() {
  const { values } = parseArgs({
    options: {
      nodes: { type: "string", default: "3" },
      terms: { type: "string", default: "1" },
      entries: { type: "string", default: "1" },
      crashes: { type: "string", default: "1" },
      duplicates: { type: "string", default: "0" },
      heartbeats: { type: "string", default: "0" },
      notices: { type: "boolean", default: false },
      reads: { type: "string", default: "0" },
      timeouts: { type: "string" },
      led: { type: "boolean", default: false },
      "writes-max": { type: "string", default: "any" },
      "gather-max": { type: "string", default: "1" },
      "states-max": { type: "string", default: "20000000" },
    },
  });
  const bound = {
    nodes: count(values.nodes),
    terms: count(values.terms),
    entries: count(values.entries),
    crashes: count(values.crashes),
    duplicates: count(values.duplicates),
    heartbeats: count(values.heartbeats),
    hasNotices: values.notices,
    reads: count(values.reads),
    timeouts: values.timeouts === undefined ? undefined : count(values.timeouts),
    isLed: values.led,
  };
  console.log(`${describeBound(bound)}; ${values["writes-max"]} writes under way`);
  const begin = Date.now();
  const limits = {
    writesMax: count(values["writes-max"]),
    gatherMax: count(values["gather-max"]),
    statesMax: count(values["states-max"]),
  };
  const report = exploreWithProgress(bound, limits, begin);
  console.log(describe(report, begin));
  const covered = report.complete
    ? "complete: every schedule within the bound keeps every invariant"
    : `not complete: every schedule of up to ${report.depth} steps keeps every invariant`;
  console.log(covered);
  if (!report.complete) process.exitCode = 3;
}

/** The number of states is unknown until the search ends, so the time left is that until their limit. */
function exploreWithProgress(bound, limits, begin) {
  const progress = new Progress("states, up to the limit", limits.statesMax);
  const onProgress = (report) => {
    progress.advanceTo(report.states);
    progress.print(describe(report, begin));
  };
  try {
    const report = explore(bound, { ...limits, onProgress });
    progress.advanceTo(report.states);
    return report;
  } finally {
    progress.end();
  }
}

function count(text) {
  if (text === "any") return Infinity;
  if (!/^\d{1,15}$/.test(text)) throw new TypeError(`not a number: ${text}`);
  return Number(text);
}

function describe({ states, transitions, depth, waiting, seats, messages }, begin) {
  const seconds = (Date.now() - begin) / 1000;
  const cpuSeconds = process.cpuUsage().user / 1e6;
  const rate = Math.round(transitions / cpuSeconds / 1000);
  return (
    `${states} states, ${transitions} steps, depth ${depth}, ${waiting} waiting, ${seats} seats, ` +
    `${messages} messages; ${seconds.toFixed(0)} s, ${cpuSeconds.toFixed(0)} s of CPU, ` +
    `${rate}k steps per second of CPU`
  );
}

try {
  main();
} catch (error) {
  if (error instanceof Counterexample) {
    console.error(error.message);
    process.exitCode = 1;
  } else if (error instanceof TypeError || error?.code === "invalid_argument") {
    console.error(`${error.message}\n${usage}`);
    process.exitCode = 2;
  } else throw error;
}
