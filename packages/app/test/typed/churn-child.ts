// A host whose tenants keep their state in open files. It creates and removes tenants when it is told to.
import { readdirSync, readlinkSync } from "node:fs";
import { type NewStateMachine, startHost } from "quorate";
import { fileCounter } from "./file-counter.ts";

const options = JSON.parse(process.argv[2] ?? "") as Parameters<typeof startHost>[0];
// The types of the source have a field that the package does not publish.
const stateMachine = fileCounter as NewStateMachine<undefined, number>;
const host = await startHost({
  ...options,
  groups: () => ({ stateMachine }),
  onError() {},
});

async function churn(name: string): Promise<void> {
  const replica = await host.replica(name, { create: true });
  await replica.propose("").catch(() => {});
  await host.remove(name);
}

function openFilesOfTenants(): string[] {
  return readdirSync("/proc/self/fd").flatMap((descriptor) => {
    try {
      return [readlinkSync(`/proc/self/fd/${descriptor}`)].filter((path) =>
        path.includes("group-"),
      );
    } catch {
      return [];
    }
  });
}

process.on("message", (names: string[]) => {
  void Promise.all(names.map(churn)).then(() => process.send?.(openFilesOfTenants()));
});
process.send?.([]);
