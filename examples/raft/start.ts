// Starts three nodes with the flags of this program, and starts a node again a while after it was killed.
import { fork } from "node:child_process";

for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit());

function start(id: number): void {
  const flags = ["--id", `${id}`, ...process.argv.slice(2)];
  const node = fork(new URL("server.ts", import.meta.url), flags);
  const stop = (): void => void node.kill();
  process.on("exit", stop);
  node.on("exit", (status) => {
    process.off("exit", stop);
    // A node that has failed has said why, and would fail again.
    // oxlint-disable-next-line unicorn/no-process-exit -- the exit also ends the other nodes
    if (status !== null) process.exit(status);
    setTimeout(start, 3000, id);
  });
}

for (const id of [1, 2, 3]) start(id);
