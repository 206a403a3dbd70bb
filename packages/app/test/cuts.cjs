// An agent for `--require`, which stands in for a firewall. The file that `CUTS` names has a line "FROM TO" for
// each pair of hosts that are apart, where FROM may be "*". Connections from this process to such a host end,
// and new ones get no answer. A proxy could not do this, since it would not know which instance calls it.
// oxlint-disable import/no-commonjs, typescript/no-require-imports -- the thread must load it at once
const { readFileSync } = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");
const { Socket } = require("node:net");
const threads = require("node:worker_threads");

// The thread of a store loads no agents by itself.
threads.Worker = class extends threads.Worker {
  constructor(program, options) {
    super(`${program}\n;require(${JSON.stringify(__filename)});`, options);
  }
};
syncBuiltinESMExports();

const [ownHost] = process.env.QUORATE_LISTEN.split(":");
const cuts = () => readFileSync(process.env.CUTS, "utf8").replaceAll("*", ownHost).split("\n");
const hosts = new Map();

const { connect } = Socket.prototype;
Socket.prototype.connect = function (...given) {
  const [{ host }] = given.flat();
  if (cuts().includes(`${ownHost} ${host}`)) return Object.assign(this, { connecting: true });
  hosts.set(this, host);
  this.once("close", () => hosts.delete(this));
  return connect.apply(this, given);
};

setInterval(() => {
  const lines = cuts();
  for (const [socket, host] of hosts) if (lines.includes(`${ownHost} ${host}`)) socket.destroy();
}, 250).unref();
