import { ignoreError } from "@quorate/core";
import { type AbortSignalLike, checkWanted, innerOf, type Replica } from "@quorate/runtime";
import {
  type Activities,
  counterMemoryOf,
  CounterTable,
  type KvAnswer,
  type KvQuery,
  type StoreMember,
} from "@quorate/store";
import type { Store } from "../facade/store.ts";
import { storeOn } from "../facade/view.ts";
import type { PlatformSignal, Processes, StorePlatform } from "../front/platform.ts";
import {
  assembleMember,
  type MemberAssembly,
  type MemberPorts,
  type MemberProgram,
} from "./member.ts";

/** What a member needs from a process that is also an application. */
export interface StorePorts extends MemberPorts {
  readonly applicationId: number;
  /** Gives up the first read, so that the start rejects with `aborted`. */
  readonly signal?: AbortSignalLike | undefined;
}

/** The options that make a replica, or an instance, run the store of an application. */
export interface StoreProgram extends MemberProgram {
  /** An application that is the only voter does not wait for an election timeout. */
  readonly leadsAlone: boolean;
}

/** The replica of a store, and what is known only once it has started. */
interface StartedReplica {
  /** The replica of a fixed member, or the one with which `Instance.joined` resolves. */
  readonly replica: Replica<KvQuery, KvAnswer>;
  /** Whether the group can never have another member. @default false */
  readonly isAlone?: boolean | undefined;
}

/** A member that runs, on this thread or on another. This is all that the `Store` over it depends on. */
export interface RunningMember {
  readonly member: StoreMember;
  readonly replica: Replica<KvQuery, KvAnswer>;
  /** Registers the application's work in progress, as `Activities.hold` does. */
  readonly hold: Activities["hold"];
  /** Aborts when the replica has ended for any reason, before its directory is released. */
  readonly stopped: PlatformSignal;
  /** Present if the member can still make calls while the process exits. */
  readonly onExit?: StorePlatform["onExit"];
  readonly writeAfter?: StorePlatform["writeAfter"];
  /** The timeout of a call that names none, if the member's options set it. */
  readonly callTimeoutMs?: number | undefined;
}

/**
 * The first half of the store of an application: starts a member of the group and its replica. A member with a
 * thread of its own does this there, as the `start` of a `MemberServer`. `openStore`, `testGroup` and the
 * simulator differ only in the arguments that they give to this function and to `storeOverMember`.
 *
 * `start` is called synchronously, and starts a replica or an instance with `program`. Its result becomes part
 * of this function's. If it or a later step fails, the member is closed and the promise rejects.
 */
export async function runMember<Started extends StartedReplica>(
  ports: StorePorts,
  start: (program: StoreProgram, member: StoreMember) => Promise<Started>,
): Promise<Started & RunningMember & Pick<MemberAssembly, "activities" | "abort">> {
  const { signal, ...memberPorts } = ports;
  const { member, program, activities, stopped, abort, attach } = assembleMember(memberPorts);
  try {
    const started = await start({ ...program, leadsAlone: true }, member);
    const { replica, isAlone = false } = started;
    attach(replica);
    if ((isAlone || innerOf(replica).life !== undefined) && ports.formatMax !== 1) {
      // After one read, the status and local reads are current, even in a group that was just
      // founded. If the member cannot serve, the application's own calls will report why.
      const consistency = isAlone ? "linearizable" : "local";
      await member.range({ key: "\0" }, { consistency, signal }).catch(ignoreError);
      checkWanted(signal);
    }
    const { callTimeoutMs } = ports;
    const { hold } = activities;
    return { ...started, member, activities, hold, stopped, abort, callTimeoutMs };
  } catch (error) {
    await member.close();
    throw error;
  }
}

/** What the `Store` over a member needs. */
interface FrontPorts extends Pick<MemberPorts, "platform"> {
  /** Finds out what this member knows about other processes, in place of `platform.processes`. */
  readonly processes?: (() => Promise<Processes>) | undefined;
  /**
   * Creates the `Store` that the application calls. The two arguments are all that connects it to
   * the member, so a simulator can observe or delay whatever passes between the two.
   *
   * @default storeOn
   */
  readonly front?: ((platform: StorePlatform, member: StoreMember) => Store) | undefined;
}

/**
 * The second half: creates the `Store` over a member, which comes from `runMember` on this thread, or from a
 * `MemberConnection` to another. If that fails, the member is closed.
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
export async function storeOverMember(
  ports: FrontPorts,
  { member, replica, hold, stopped, onExit, writeAfter }: RunningMember,
): Promise<Store> {
  const { front = storeOn, processes } = ports;
  try {
    const platform = {
      ...ports.platform,
      ...(processes && { processes: await processes() }),
      hold,
      stopped,
      onExit,
      writeAfter,
      counterTable: async () => {
        const memory = await counterMemoryOf(member, ports.platform.random.uint32());
        return memory && new CounterTable(memory);
      },
      instance: innerOf(replica).life,
    };
    return front(platform, member);
  } catch (error) {
    await member.close();
    throw error;
  }
}
