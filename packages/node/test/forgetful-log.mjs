// A bug in the core, for a file given to `--import`: a follower appends what it is sent without looking
// whether it has it. The bundle does not export its log, so the bug is added while that is loaded.
import { register } from "node:module";
import { isMainThread } from "node:worker_threads";

const bug = `
Log.prototype.merge = function appendAll(entries) {
  for (const entry of entries) this.append(entry);
};`;

if (isMainThread) register(import.meta.url);

export async function load(url, context, next) {
  const loaded = await next(url, context);
  const source = String(loaded.source);
  return /^(class Log|\w+ Log ?= ?class)\b/m.test(source)
    ? { ...loaded, source: source + bug }
    : loaded;
}
