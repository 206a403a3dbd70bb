// Is preloaded into each process of other-systems.ts, and into each of their threads.
const fs = process.getBuiltinModule("node:fs");
const { syncBuiltinESMExports } = process.getBuiltinModule("node:module");
const net = process.getBuiltinModule("node:net");
const threads = process.getBuiltinModule("node:worker_threads");

if (process.platform === "win32") {
  // Wine fails a connection that was given keep-alive before it was made.
  const { connect } = net;
  net.connect = net.createConnection = (options, ...rest) =>
    connect(typeof options === "object" ? { ...options, keepAlive: false } : options, ...rest);
  net.Socket.prototype.setKeepAlive = function () {
    return this;
  };
} else {
  Object.defineProperty(process, "platform", { value: "darwin" });
  // macOS has neither /proc nor /sys.
  for (const name of ["existsSync", "readdirSync", "readFileSync", "readlinkSync"]) {
    const read = fs[name];
    fs[name] = (path, ...rest) => read(/^\/(proc|sys)\b/.test(path) ? "" : path, ...rest);
  }
}

// The store's thread inherits no preloads.
threads.Worker = class extends threads.Worker {
  constructor(program, options) {
    super(program, { ...options, execArgv: [...options.execArgv, "--require", __filename] });
  }
};
syncBuiltinESMExports();
