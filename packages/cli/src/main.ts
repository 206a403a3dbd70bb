import type { CommandGroup } from "./command-line.ts";
import { runProcess } from "./run-process.ts";

/**
 * All commands, in the order in which the help lists them. Loading what they need takes much longer than
 * most of them run, so each command line loads only the group that it names.
 */
export const commandGroups: readonly CommandGroup[] = [
  { names: ["local"], load: async () => [(await import("./local/command.ts")).addLocal] },
  { names: ["serve"], load: async () => [(await import("./serve/command.ts")).addServe] },
  {
    names: ["witness"],
    load: async () => [(await import("./serve/witness-command.ts")).addWitness],
  },
  { names: ["secret"], load: async () => [(await import("./serve/secret-command.ts")).addSecret] },
  {
    names: ["etcd"],
    load: async () => [(await import("./etcd/command.ts")).addEtcd],
    run: async (argv) => (await import("./etcd/command.ts")).runEtcd(argv),
  },
  {
    names: ["put", "get", "delete"],
    load: async () => [(await import("./keys/single.ts")).addSingleKeyCommands],
  },
  {
    names: ["list", "watch", "txn", "compact"],
    load: async () => [(await import("./keys/commands.ts")).addStoreCommands],
  },
  {
    names: ["lock", "lead"],
    load: async () => [(await import("./locks/commands.ts")).addLockCommands],
  },
  { names: ["jobs"], load: async () => [(await import("./oversight/jobs.ts")).addJobs] },
  {
    names: ["locks", "leaders", "presence", "leases"],
    load: async () => [(await import("./oversight/lists.ts")).addLists],
  },
  { names: ["status"], load: async () => [(await import("./group/status-command.ts")).addStatus] },
  {
    names: ["dashboard"],
    load: async () => [(await import("./dashboard/command.ts")).addDashboard],
  },
  {
    names: ["member", "group", "transfer", "forget-leader"],
    load: async () => {
      const { addMember, addGroup, addTransfer, addForgetLeader } =
        await import("./group/commands.ts");
      return [addMember, addGroup, addTransfer, addForgetLeader];
    },
  },
  {
    names: ["snapshot"],
    load: async () => [(await import("./storage/snapshot-commands.ts")).addSnapshot],
  },
  {
    names: ["continue"],
    load: async () => [(await import("./group/continue-command.ts")).addContinue],
  },
  {
    names: ["recover"],
    load: async () => [(await import("./storage/recover-command.ts")).addRecover],
  },
  { names: ["log"], load: async () => [(await import("./storage/log-command.ts")).addLogCommands] },
  {
    names: ["sim", "check"],
    load: async () => {
      const { addSim, addCheck } = await import("./sim/commands.ts");
      return [addSim, addCheck];
    },
  },
  {
    names: ["flight-record", "replay"],
    load: async () => [(await import("./flight/commands.ts")).addFlight],
  },
];

/** Runs the command line of this process. */
export function main(): Promise<void> {
  return runProcess(commandGroups);
}
