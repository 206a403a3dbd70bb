import { assert, type NodeId, RaftError } from "@quorate/core";
import { explain } from "@quorate/runtime";
import type { KvQuery } from "../../../src/whole/apps/kv-app.ts";
import { Load } from "../overload/load.ts";
import type { Platform } from "../platform/platform.ts";
import type { Microseconds } from "../../../src/whole/ports/timeline.ts";
import type { DrivenTestbed } from "../../../src/whole/state-machines/driver.ts";
import type { AnyReplica, Testbed } from "../../../src/whole/state-machines/testbed.ts";
import { outcomeOf } from "../../../src/whole/store/clients/client.ts";
import type { SlownessPlan } from "./plan.ts";

/** A call of registers or of a store, and how it ended. Only a call that has failed has a code. */
export interface TimedCall {
  readonly node: NodeId;
  readonly call: { readonly kind: "read" | "write" };
  readonly at: Microseconds;
  endAt: Microseconds | undefined;
  ending: { readonly kind: string; readonly code?: string };
}

/** A group of replicas, instances or copies on hosts. Nodes are named by their computers. */
export interface SlowTestbed extends DrivenTestbed, Pick<Testbed, "findingsOn"> {
  /** The replica as the program on a computer has it, which on a host is not the copy itself. */
  handleOn(node: NodeId): AnyReplica | undefined;
  write(node: NodeId, bytes: number): TimedCall;
  read(node: NodeId): TimedCall;
}

/** The registers of `testbed`. */
export function testbedOfRegisters(testbed: Testbed<KvQuery>, plan: SlownessPlan): SlowTestbed {
  const load = new Load(testbed, plan.seed);
  return {
    ...testbed,
    handleOn: (node) => testbed.calleeOn(node).replica,
    write: (node, bytes) => load.write({ nodes: [node], bytes, inSessions: false }),
    read: (node) => load.read(node, plan.leaseReads ? "lease" : "linearizable"),
  };
}

/** The stores of the instances that run on `platform` now, and of their successors. */
export function testbedOfInstances(platform: Platform): SlowTestbed {
  const { timeline, network, coverage } = platform;
  return {
    world: {
      timeline,
      network,
      coverage,
      isHealed: false,
      born: platform.members.map(({ computer }) => computer.id),
      host: (node) => platform.host(node),
      later: (forMs, undo) => platform.later(forMs, undo),
    },
    pass: (ms) => platform.pass(ms),
    tell: (text) => platform.tell(() => text),
    replicaOn: (node) => platform.host(node).process?.replica,
    handleOn: (node) => platform.host(node).process?.replica,
    computerOf(member) {
      const process = platform.processes.findLast(({ id }) => id === member);
      assert(process !== undefined, "each member has had a process");
      return process.computer.id;
    },
    findingsOn(node) {
      const status = platform.host(node).process?.status;
      return status === undefined ? [] : explain(status);
    },
    write: (node, bytes) => callStore(platform, node, "x".repeat(bytes)),
    read: (node) => callStore(platform, node, undefined),
  };
}

/** Lets the application on `node` put `value`, or read if there is none. */
function callStore(platform: Platform, node: NodeId, value: string | undefined): TimedCall {
  const { timeline } = platform;
  const { process } = platform.host(node);
  const record: TimedCall = {
    node,
    call: { kind: value === undefined ? "read" : "write" },
    at: timeline.now,
    endAt: undefined,
    ending: { kind: "pending" },
  };
  const end = (code: string | undefined): void => {
    record.endAt = timeline.now;
    record.ending = code === undefined ? { kind: "answered" } : { kind: "failed", code };
  };
  if (process?.application === undefined || process.isStopping) end("connection-refused");
  else {
    const { store } = process.application;
    timeline.reach(process.loops.application.life, "call", () => {
      outcomeOf<unknown>(value === undefined ? store.get("timed") : store.put("timed", value)).then(
        (told) => end(told instanceof RaftError ? told.code : undefined),
        (error: unknown) => platform.broken(error),
      );
    });
  }
  return record;
}
