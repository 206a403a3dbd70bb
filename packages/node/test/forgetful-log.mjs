// A bug in the core, for a file given to `--import`: a follower appends what it is sent without looking
// whether it has it. The bundle does not export its log, so the bug is added while that is loaded.
import { Module } from "node:module";

const bug = `
Log.prototype.merge = function appendAll(entries) {
  for (const entry of entries) this.append(entry);
};`;

const compile = Module.prototype._compile;

Module.prototype._compile = function (source, ...rest) {
  const hasLog = /\bclass Log ?\{|\bLog ?= ?class\b/.test(source);
  return compile.call(this, hasLog ? source + bug : source, ...rest);
};
