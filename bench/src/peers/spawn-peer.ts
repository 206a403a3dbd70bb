import { createWriteStream, mkdirSync } from "node:fs";
import type { Launch } from "../replica-group.ts";
import type { Reply } from "../replica-protocol.ts";
import type { PeerProgram } from "./peer-builds.ts";

/** Returns what starts the nodes of a peer: processes that talk in lines of JSON, and log to a file. */
export function peerLauncher({ command: path, args }: PeerProgram, electionMs: number): Launch {
  return (processes, id, cluster, dir) => {
    mkdirSync(dir, { recursive: true });
    const addresses = Object.entries(cluster).map(([node, address]) => `${node}=${address}`);
    const words = [
      ...args,
      "node",
      ...["--id", String(id)],
      ...["--cluster", addresses.join(",")],
      ...["--dir", dir],
      ...["--election-ms", String(electionMs)],
      ...(processes.isIsolated === true ? ["--isolated", "yes"] : []),
    ];
    const child = processes.start(path, words, { input: "open", keptBytes: 0 });
    const log = createWriteStream(`${dir}.log`);
    child.onLine("stderr", (line) => log.write(`${line}\n`));
    void child.exited.then(() => log.end());
    return {
      child,
      send: (command) => child.write(`${JSON.stringify(command)}\n`),
      onReply: (listener) => {
        child.onLine("stdout", (line) => {
          const reply: unknown = JSON.parse(line);
          if (!isReply(reply)) throw new Error(`${path} said ${line}`);
          listener(reply);
        });
      },
    };
  };
}

/** Whether the answer is from our own program, and not from a library that it uses. */
function isReply(line: unknown): line is Reply & { readonly id: number } {
  return typeof line === "object" && line !== null && "id" in line && "kind" in line;
}
