// The processes that tests start load this first. It keeps the bytecode of the bundle on disk, which saves
// a quarter of the time in which a node starts. Node.js 20 has no such cache of its own.
const { hash } = process.getBuiltinModule("node:crypto");
const { mkdirSync, readFileSync, renameSync, writeFileSync } = process.getBuiltinModule("node:fs");
const Module = process.getBuiltinModule("node:module");
const path = process.getBuiltinModule("node:path");
const { cachedDataVersionTag, setFlagsFromString } = process.getBuiltinModule("node:v8");
const { Script } = process.getBuiltinModule("node:vm");
const { isMainThread } = process.getBuiltinModule("node:worker_threads");

const dist = path.join(__dirname, "../../dist");
const folder = path.join(__dirname, "../../node_modules/.cache/bytecode");
const compile = Module.prototype._compile;

Module.prototype._compile = function (text, filename, ...rest) {
  // A script of `vm` cannot import, and all threads share the flags of V8.
  const isChunk = path.dirname(filename) === dist && filename.endsWith(".cjs");
  if (!isChunk || text.includes("import(") || !isMainThread) {
    return compile.call(this, text, filename, ...rest);
  }
  const source = `(function (exports, require, module, __filename, __dirname) {${text}\n})`;
  const run = scriptOf(source, filename).runInThisContext();
  return run.call(this.exports, this.exports, Module.createRequire(filename), this, filename, dist);
};

function scriptOf(source, filename) {
  // V8 itself compares only the length of the source.
  const kept = path.join(folder, `${hash("sha1", source)}-${cachedDataVersionTag()}`);
  try {
    return new Script(source, { filename, cachedData: readFileSync(kept) });
  } catch {
    // Otherwise there is no bytecode for a function before its first call.
    setFlagsFromString("--no-lazy");
    const script = new Script(source, { filename });
    setFlagsFromString("--lazy");
    keep(kept, script.createCachedData());
    return script;
  }
}

function keep(kept, bytes) {
  try {
    mkdirSync(folder, { recursive: true });
    writeFileSync(`${kept}.${process.pid}`, bytes);
    renameSync(`${kept}.${process.pid}`, kept);
  } catch {
    // The next process compiles it again.
  }
}
