import { type AbortSignalLike, checkWanted, lifeOf, type Replica } from "@quorate/runtime";
import type { KvAnswer, KvQuery, StoreMember } from "@quorate/store";
import type { Store } from "../facade/store.ts";
import { storeOn } from "../facade/view.ts";
import type { Processes, StorePlatform } from "../front/platform.ts";
import {
  assembleMember,
  type MemberAssembly,
  type MemberPorts,
  type MemberProgram,
} from "./member.ts";

/** What a store needs from a process that is both a member of the group and an application. */
export interface StorePorts extends MemberPorts {
  readonly applicationId: number;
  /** Gives up the first read, so that the assembly rejects with `aborted`. */
  readonly signal?: AbortSignalLike | undefined;
  /**
   * Creates the `Store` that the application calls. The two arguments are all that connects it to
   * the member, so a simulator can observe or delay whatever passes between the two.
   *
   * @default storeOn
   */
  readonly front?: (platform: StorePlatform, member: StoreMember) => Store;
}

/** The options that make a replica, or an instance, run the store of an application. */
export interface StoreProgram extends MemberProgram {
  /** An application that is the only voter does not wait for an election timeout. */
  readonly leadsAlone: boolean;
}

/** The replica of a store, and what is known only once it has started. */
export interface StartedReplica {
  /** The replica of a fixed member, or the one with which `Instance.joined` resolves. */
  readonly replica: Replica<KvQuery, KvAnswer>;
  /** Whether the group can never have another member. @default false */
  readonly isAlone?: boolean | undefined;
  /** Finds out what this member knows about other processes, in place of `platform.processes`. */
  readonly processes?: (() => Promise<Processes>) | undefined;
}

/** An open store with all its parts. */
export interface StoreAssembly extends Omit<MemberAssembly, "program" | "attach"> {
  readonly replica: Replica<KvQuery, KvAnswer>;
  readonly store: Store;
}

/**
 * Opens the store of an application: a member of the group, its replica, and the `Store` over them.
 * `openStore`, `testGroup` and the simulator differ only in the two arguments.
 *
 * `start` is called synchronously, and starts a replica or an instance with `program`. If that or a
 * later step fails, the member is closed and the promise rejects.
 *
 * The store shuts down in this order. `store.close()` begins with step 1, `store.raw.close()` with
 * step 2, and `replica.close()` with step 4.
 *
 * 1. The `Store` ends its jobs, locks, leases and watches, while the member can still write.
 * 2. The hooks that were given to `beforeClose` run, the latest first.
 * 3. The member leaves, once no other member needs it for a majority.
 * 4. The replica stops. Pending calls reject, `stopped` aborts, and the watch of jobs ends.
 * 5. The replica that `start` returned releases what it holds, such as its directory.
 */
export async function assembleStore(
  ports: StorePorts,
  start: (program: StoreProgram, member: StoreMember) => Promise<StartedReplica>,
): Promise<StoreAssembly> {
  const { signal, front = storeOn, ...memberPorts } = ports;
  const { member, program, activities, stopped, abort, attach } = assembleMember(memberPorts);
  try {
    const started = await start({ ...program, leadsAlone: true }, member);
    const { replica, isAlone = false, processes } = started;
    attach(replica);
    const instance = lifeOf(replica);
    if ((isAlone || instance !== undefined) && ports.formatMax !== 1) {
      // After one read, the status and local reads are current, even in a group that was just
      // founded. If the member cannot serve, the application's own calls will report why.
      const consistency = isAlone ? "linearizable" : "local";
      await member.range({ key: "\0" }, { consistency, signal }).catch(() => {});
      checkWanted(signal);
    }
    const platform = {
      ...ports.platform,
      ...(processes && { processes: await processes() }),
      hold: activities.hold,
      stopped,
      instance,
    };
    return { store: front(platform, member), member, replica, activities, stopped, abort };
  } catch (error) {
    await member.close();
    throw error;
  }
}
