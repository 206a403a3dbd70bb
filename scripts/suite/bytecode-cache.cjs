// The processes of `npm test` load this first. It keeps the bytecode of the bundle on disk, which saves
// a quarter of the time in which a node starts. Node.js 20 has no such cache of its own.
const { hash } = process.getBuiltinModule("node:crypto");
const { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } =
  process.getBuiltinModule("node:fs");
const Module = process.getBuiltinModule("node:module");
const path = process.getBuiltinModule("node:path");
const { cachedDataVersionTag, setFlagsFromString } = process.getBuiltinModule("node:v8");
const { compileFunction, Script } = process.getBuiltinModule("node:vm");
const { isMainThread } = process.getBuiltinModule("node:worker_threads");

const dist = path.join(__dirname, "../../dist");
const folder = path.join(__dirname, "../../node_modules/.cache/bytecode");
const compile = Module.prototype._compile;

Module.prototype._compile = function (text, filename, ...rest) {
  // A script of `vm` cannot import.
  const isChunk = path.dirname(filename) === dist && filename.endsWith(".cjs");
  if (!isChunk || text.includes("import(")) return compile.call(this, text, filename, ...rest);
  const parameters = ["exports", "require", "module", "__filename", "__dirname"];
  const run = cachingVm(keyOf(text)).compileFunction(text, parameters, { filename });
  run.call(this.exports, this.exports, Module.createRequire(filename), this, filename, dist);
  if (path.basename(filename) === "store-program.cjs") {
    this.exports.storeProgram = withCache(this.exports.storeProgram);
  }
  return undefined;
};

// oxlint-disable-next-line import/no-commonjs -- the store's thread requires this module
module.exports = { cachingVm };

/** Stands in for `node:vm`, to compile the one text whose bytecode is kept under `key`. */
function cachingVm(key) {
  return {
    compileFunction: (text, parameters, { filename }) =>
      scriptOf(
        `(function (${parameters.join()}) {${text}\n})`,
        filename,
        pathOf(key),
      ).runInThisContext(),
  };
}

/** The store's thread loads no agents, so its `program` is changed to compile its code with this module. */
function withCache(program) {
  const key = keyOf(program);
  if (!existsSync(pathOf(key))) {
    // That thread cannot fill the cache. Here the program unpacks and compiles its code, and runs none of it.
    const vm = {
      compileFunction:
        (...given) =>
        () =>
          cachingVm(key).compileFunction(...given),
    };
    compileFunction(program, ["require"])((name) =>
      name === "node:vm" ? vm : process.getBuiltinModule(name),
    );
  }
  return program.replace(
    'require("node:vm")',
    () => `require(${JSON.stringify(__filename)}).cachingVm("${key}")`,
  );
}

/** V8 itself compares only the length of the source. */
function keyOf(text) {
  return hash("sha1", text);
}

function pathOf(key) {
  return path.join(folder, `${key}-${cachedDataVersionTag()}`);
}

function scriptOf(source, filename, kept) {
  try {
    return new Script(source, { filename, cachedData: readFileSync(kept) });
  } catch {
    // All threads share the flags of V8, and bytecode is useless if they change while it is made.
    if (!isMainThread) return new Script(source, { filename });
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
