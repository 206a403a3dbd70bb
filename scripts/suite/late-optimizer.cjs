// The processes of `npm test` load this first. In a node that lives for some seconds, the optimizing
// compiler of Node.js 20 takes half of the processor time. This keeps it for the code that is really hot.
const { setInterval, clearInterval } = process.getBuiltinModule("node:timers");
const { setFlagsFromString } = process.getBuiltinModule("node:v8");
const { isMainThread } = process.getBuiltinModule("node:worker_threads");

/** A process with such flags is tuned already, or is measured. */
const isLeftAlone = process.execArgv.some((flag) => /^--(interrupt-budget|expose-gc)/.test(flag));

if (process.versions.v8.startsWith("11.") && isMainThread && !isLeftAlone) {
  // Once a flag has changed, V8 refuses the bytecode that Node.js brings for its own modules. So the change
  // waits until a store and its thread have started, which takes about twelve times as long as Node.js did.
  const startedAt = 12 * processorTime();
  const timer = setInterval(() => {
    if (processorTime() < startedAt) return;
    clearInterval(timer);
    setFlagsFromString("--ticks-before-optimization=100");
    setFlagsFromString("--max-bytecode-size-for-early-opt=0");
  }, 100).unref();
}

function processorTime() {
  const { user, system } = process.cpuUsage();
  return user + system;
}
