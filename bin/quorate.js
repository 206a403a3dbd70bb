#!/usr/bin/env node
import { existsSync, readFileSync } from "node:fs";

const manifest = JSON.parse(readFileSync(new URL("../package.json", import.meta.url), "utf8"));
const program = new URL("../dist/main.js", import.meta.url);
if (isOlder(process.versions.node, manifest.engines.node.replace(">=", ""))) {
  refuse(`needs Node.js ${manifest.engines.node}, and this is ${process.versions.node}`);
} else if (existsSync(program)) {
  const { main } = await import(program.href);
  await main();
} else {
  refuse("not built yet; run `npm run build` first");
}

/** Compares number by number. Comparing text in a language would take longer than all else in this file. */
function isOlder(version, wanted) {
  const numbers = version.split(".").map(Number);
  const least = wanted.split(".").map(Number);
  const at = least.findIndex((number, place) => number !== numbers[place]);
  return at >= 0 && numbers[at] < least[at];
}

function refuse(why) {
  process.stderr.write(`quorate: ${why}\n`);
  process.exitCode = 2;
}
