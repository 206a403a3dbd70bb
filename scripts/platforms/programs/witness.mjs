// Proves that the member of an application runs on a thread of its own, and leaves when the application ends.
// The application calls witnessed.cjs. It is the only voter of its group, and holds a lead for an hour.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { openStore } from "quorate";
import { freePorts } from "quorate/testing";

const patiently = { timeoutMs: 90_000 };

/** Starts `command`. Its `ended` resolves with how it has ended, and with what it has printed. */
export function start([program, ...words], { env, cwd } = {}) {
  const child = spawn(program, words, {
    cwd,
    env: { ...process.env, ...env },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const printed = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"]) {
    child[name].setEncoding("utf8").on("data", (text) => (printed[name] += text));
  }
  const ended = once(child, "close").then(([status, signal]) => ({ status, signal, ...printed }));
  return { child, printed, ended };
}

/**
 * Runs `command`, whose application ends by `end`, and resolves with its outcome. `prompt` is called until
 * the application blocks, and `finish` when it has stopped blocking. Both get the application's variables.
 * Only with `freesLead` must the lead be free afterwards: an exiting process waits just a moment for that.
 */
export async function witness(command, end, { prompt, finish, freesLead, env: own, cwd } = {}) {
  const folder = resolve(mkdtempSync("data-"));
  const [port, httpPort] = await freePorts(2);
  const [discover, secret] = [`127.0.0.1:${port}`, randomBytes(32).toString("hex")];
  const env = {
    ...own,
    PORT: String(httpPort),
    QUORATE_DATA_DIR: join(folder, "application"),
    QUORATE_DISCOVER: discover,
    QUORATE_EXPECT: "1",
    QUORATE_SECRET: secret,
    WITNESS_END: end,
    WITNESS_GATE: join(folder, "gate"),
  };
  const { child, printed, ended } = start(command, { env, cwd });
  let store;
  try {
    while (!existsSync(env.WITNESS_GATE)) {
      assert(child.exitCode === null && child.signalCode === null, "it has ended too soon");
      prompt?.(env);
      await sleep(prompt ? 500 : 10);
    }
    assert.doesNotMatch(printed.stderr, /runs on the application's thread/);
    // Only a member that answers while its application blocks can let another one in.
    store = await openStore({
      discover,
      secret,
      listen: "127.0.0.1:0",
      dataDir: join(folder, "witness"),
      thread: false,
      mayFound: false,
      signal: AbortSignal.timeout(patiently.timeoutMs),
      onError() {},
    });
    await store.put("witnessed", true, patiently);
    rmSync(env.WITNESS_GATE);
    await finish?.(env, child);
    const outcome = await ended;
    // Only a member that has left lets the group go on, and only a revoked lease frees the lead.
    await store.put("alone", true, patiently);
    const signal = AbortSignal.timeout(patiently.timeoutMs);
    const isHeld = async () =>
      (await store.count("_quorate/leaders/held/", { signal, ...patiently })) > 0;
    if (freesLead) while (await isHeld()) await sleep(50);
    return outcome;
  } catch (error) {
    rmSync(env.WITNESS_GATE, { force: true });
    child.kill();
    const story = `${command.join(" ")}, ending by ${end}: ${error.message}`;
    throw new Error(`${story}\n${printed.stdout}${printed.stderr}`, { cause: error });
  } finally {
    await store?.close();
  }
}

/** Ends `command` in each way. Its status and its output must be what they are without a store. */
export function witnessEnds(command, ends, options = {}) {
  const compare = async (end) => {
    const plain = start(command, { ...options, env: { ...options.env, WITNESS_END: end } }).ended;
    const outcome = await witness(command, end, options);
    assert.deepEqual(comparable(outcome), comparable(await plain), `${command.join(" ")}: ${end}`);
    return outcome;
  };
  return all(ends.map(compare));
}

/** Waits for all of `trials`, so that none leaves a process behind, and then returns or throws what they did. */
export async function all(trials) {
  const failed = (await Promise.allSettled(trials)).filter(({ status }) => status === "rejected");
  if (failed.length > 0) throw new Error(failed.map(({ reason }) => reason.message).join("\n\n"));
  return Promise.all(trials);
}

/** Leaves out the notice that the group was founded, and the port of the inspector. */
function comparable(outcome) {
  const stderr = outcome.stderr.replace(/^quorate: .*has founded.*\n/m, "");
  return { ...outcome, stderr: stderr.replace(/ws:\S+/g, "") };
}
