import { createWriteStream, openSync } from "node:fs";
import type { Writable } from "node:stream";
import tls from "node:tls";
import { RaftError } from "@quorate/core";
import { importEtcd } from "@quorate/etcd";
import type { LogLevel } from "../logging/log.ts";
import { type NodePlan, operateNode } from "../serve/node.ts";
import { stoppedEarly } from "../serve/reporting.ts";
import { becomeNode, type NodeProcess } from "../serve/process.ts";
import { dataDirError } from "../shell/data-dir-error.ts";
import { CommandError, exitStatus } from "../shell/exit-status.ts";
import { cipherListOf } from "./cipher-suites.ts";
import { listenersOf } from "./clients.ts";
import { isUsed } from "./flags.ts";
import { identify } from "./identity.ts";
import { peerSettingsOf } from "./peers.ts";
import { type RawSettings, unusable } from "./raw-settings.ts";
import { Values } from "./values.ts";

/** As in etcd, history is kept until somebody compacts it. */
const history = { countMax: Number.MAX_SAFE_INTEGER, bytesMax: Number.MAX_SAFE_INTEGER };

/**
 * Runs the member that `given` describes. Resolves with an exit status of etcd: 0 if it was stopped or
 * removed, and 1 if it failed. Rejects with a `CommandError` if it cannot start.
 */
export async function runMember(given: RawSettings): Promise<number> {
  const values = new Values(given.values);
  const id = values.text("name") ?? "default";
  const dataDir = values.text("data-dir") ?? `${id}.etcd`;
  const logFormat =
    values.choice("log-format", ["json", "console"]) === "console" ? "pretty" : "json";
  const self = becomeNode(
    { id, logLevel: logLevelOf(values), logFormat, exitWithParent: false },
    (values.list("log-outputs") ?? ["default"]).map(streamOf),
  );
  const idle = [...given.values.keys()].filter((name) => !isUsed(name));
  if (idle.length > 0) self.log.info({ flags: idle }, "these flags change nothing here");
  if (given.unknown.length > 0) {
    self.log.warn({ names: given.unknown }, "these settings are ignored");
  }
  let plan: NodePlan;
  try {
    plan = await planOf(values, dataDir, self);
  } catch (error) {
    if (error instanceof RaftError && error.code === "aborted") return stoppedEarly(self);
    throw error instanceof RaftError ? unusable(error.reason) : dataDirError(error);
  }
  const status = await operateNode(plan, self).catch((error: unknown) => {
    throw error instanceof CommandError ? unusable(error.message) : error;
  });
  return status === exitStatus.removed ? exitStatus.ok : status;
}

/** Checks all flags before it touches the data directory. */
async function planOf(values: Values, dataDir: string, self: NodeProcess): Promise<NodePlan> {
  const tickMs = values.whole("heartbeat-interval", 1) ?? 100;
  const electionMs = values.whole("election-timeout", 1) ?? 1000;
  if (electionMs < 5 * tickMs || electionMs > 50_000) {
    throw unusable("--election-timeout must be from 5 times --heartbeat-interval to 50000");
  }
  const snapshotEveryCount = values.whole("snapshot-count") || 100_000;
  const snapshotTailCount = values.whole("snapshot-catchup-entries") ?? 5000;
  // The process is the member's own, and the flag holds for clients and peers alike.
  tls.DEFAULT_CIPHERS = cipherListOf(values) ?? tls.DEFAULT_CIPHERS;
  const peers = peerSettingsOf(values, self.log);
  const { http, etcd } = listenersOf(values, electionMs, self.log);
  const { founders, ...identity } = await identify(dataDir, peers, self);
  const from = values.text("import");
  if (from !== undefined && founders.length > 0) {
    self.log.info({ from }, "importing, unless the data directory has a log");
    const imported = await importEtcd({ ...identity, dataDir, from, signal: self.signal });
    self.log.info(
      { from, ...imported },
      imported ? "imported" : "not imported: there is a log already",
    );
  } else if (from !== undefined) {
    self.log.info({ from }, "not imported: this member gets its data from the cluster");
  }
  return {
    replica: {
      ...identity,
      dataDir,
      join: founders.length === 0,
      listen: peers.listen,
      tls: peers.tls,
      // As in etcd, an http URL is how the user asks for a port without protection.
      insecure: true,
      tickMs,
      leadsAlone: true,
      raft: { heartbeatTicks: 1, electionTimeoutTicks: Math.floor(electionMs / tickMs) },
      snapshotEveryCount,
      snapshotTailCount,
    },
    store: { history },
    http,
    etcd: { ...etcd, member: { ...etcd.member, name: peers.name, founders } },
    membership: () => Promise.resolve(undefined),
  };
}

function logLevelOf(values: Values): LogLevel {
  const level = values.choice("log-level", ["debug", "info", "warn", "error", "panic", "fatal"]);
  return level === "panic" ? "fatal" : (level ?? "info");
}

function streamOf(output: string): Writable {
  if (output === "stdout") return process.stdout;
  if (["default", "stderr", "systemd/journal"].includes(output)) return process.stderr;
  try {
    // A full disk must not end the member because of its log.
    return createWriteStream(output, { fd: openSync(output, "a") }).on("error", () => {});
  } catch (error) {
    throw unusable(`--log-outputs: ${error instanceof Error ? error.message : output}`);
  }
}
