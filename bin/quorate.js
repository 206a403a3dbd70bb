#!/usr/bin/env node
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
const manifest = require("../package.json");
if (isOlder(process.versions.node, manifest.engines.node.replace(">=", ""))) {
  refuse(`needs Node.js ${manifest.engines.node}, and this is ${process.versions.node}`);
} else if (require("node:fs").existsSync(new URL("../dist/main.cjs", import.meta.url))) {
  await require("../dist/main.cjs").main();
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
