import { mkdirSync } from "node:fs";
import { resolve } from "node:path";
import { ProcessGroup } from "@quorate/scripts/processes";
import { type Choice, choiceOf, usage } from "./command-line.ts";
import { type Figure, formatFigures, formatPeers } from "./figure.ts";
import { formatNetwork } from "./network/table.ts";
import { measurePage } from "./page/measure-page.ts";
import { steps } from "./page/steps.ts";
import { parts } from "./parts.ts";
import { measureInOrder } from "./progress.ts";
import { formatExpiry, formatRedis, formatRequests } from "./redis/table.ts";
import { formatReleases } from "./releases/pairs.ts";
import { newReport, sourceOf, writeReport } from "./report.ts";

type Format = (figures: readonly Figure[]) => string;

const ownFormats: Partial<Record<Figure["group"], Format>> = {
  redis: formatRedis,
  requests: formatRequests,
  expiry: formatExpiry,
  releases: formatReleases,
  network: formatNetwork,
};

async function main(choice: Choice): Promise<void> {
  const { names, only, isQuick } = choice;
  const pageDir = resolve(choice.dir, "page");
  if (names.includes("help")) {
    console.log(usage());
  } else if (names.includes("write")) {
    // The plotting library is loaded only here, to keep it out of a process that measures.
    const { writePages } = await import("./page/write-pages.ts");
    await writePages(pageDir, isQuick);
  } else if (names.includes("page")) {
    const chosen = Object.entries(steps).filter(([name]) => only?.includes(name) ?? true);
    await measurePage(pageDir, chosen, isQuick);
  } else {
    await measureParts(choice);
  }
}

async function measureParts(choice: Choice): Promise<void> {
  const { names, dir, json, isQuick } = choice;
  mkdirSync(dir, { recursive: true });
  const chosen = Object.entries(parts).filter(([name]) => names.includes(name));
  const results = await measureInOrder(
    chosen.map(
      ([, { measure }]) =>
        () =>
          ProcessGroup.with((processes) => measure(processes.directory(resolve(dir)), choice)),
    ),
  );
  const figures = results.flatMap((result) => ("figures" in result ? result.figures : result));
  const missing = results.flatMap((result) => ("missing" in result ? result.missing : []));
  const report = newReport(isQuick ? "quick" : "full", figures, missing);
  writeReport(json, report);
  for (const format of new Set(figures.map(formatOf))) {
    console.log(`${format(figures.filter((figure) => formatOf(figure) === format))}\n`);
  }
  for (const { name, reason } of missing) console.log(`missing: ${name}: ${reason}`);
  console.log(`${sourceOf(report)}\nFor machines: ${json}`);
}

function formatOf({ group, peers = [] }: Figure): Format {
  return ownFormats[group] ?? (peers.length > 0 ? formatPeers : formatFigures);
}

try {
  await main(choiceOf(process.argv.slice(2)));
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  console.error("--help lists all parts and options.");
  process.exitCode = 2;
}
