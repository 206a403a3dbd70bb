import {
  type InnerCompanion,
  type Replica,
  type StateMachine,
  whenAborted,
} from "@quorate/runtime";
import {
  Activities,
  type KvAnswer,
  type KvQuery,
  StoreMember,
  type StoreMemberOptions,
  StoreMachine,
} from "@quorate/store";
import { CloseHooks, type HookedRawStore } from "../front/close-hooks.ts";
import { Connection } from "../front/connection.ts";
import type { PlatformSignal, StorePlatform } from "../front/platform.ts";
import { warnOfUnscheduledJobs } from "../jobs/unscheduled.ts";

/** What a member of a store needs from its process, and the member's settings. */
export interface MemberPorts extends Omit<StoreMemberOptions, "clock" | "warn" | "application"> {
  /** The clock, the receiver of warnings and the other ports. The assembly adds the omitted ones. */
  readonly platform: Omit<StorePlatform, "hold" | "stopped" | "instance" | "onExit">;
  /**
   * A positive integer that identifies the application in this process. Other members that close
   * stay until the work of this application has ended. A server has no application.
   */
  readonly applicationId?: number | undefined;
  /** Whether the member, while it leads, warns of jobs that no process schedules. @default true */
  readonly watchesJobs?: boolean | undefined;
}

/** The options that make a replica, or an instance, run a member of a store. */
export interface MemberProgram {
  readonly stateMachine: StateMachine<KvQuery, KvAnswer>;
  readonly companion: InnerCompanion<KvQuery, KvAnswer>;
  readonly isMemoryFull: () => boolean;
}

/** A member of a store, with everything that connects it to its replica and its application. */
export interface MemberAssembly {
  readonly member: StoreMember;
  /** Start exactly one replica or instance with these options, which may be wrapped. */
  readonly program: MemberProgram;
  /** The application's work in progress, which the member reports to members that want to close. */
  readonly activities: Activities;
  /** Aborts when the replica has ended for any reason, before its directory is released. */
  readonly stopped: PlatformSignal;
  /** Aborts `stopped` while the replica still runs, in order to imitate a crash. */
  readonly abort: () => void;
  /**
   * Call this once with the replica that runs `program`. From then on the member watches the jobs,
   * and closing the member ends by closing `replica`.
   */
  readonly attach: (replica: Replica<KvQuery, KvAnswer>) => void;
}

/**
 * Assembles the half of a store that takes part in the group. A server needs only this half, and
 * `storeOverMember` adds the half that an application calls. Throws `invalid_options`.
 */
export function assembleMember(ports: MemberPorts): MemberAssembly {
  const { platform, applicationId, objectBytesMax = Infinity, watchesJobs = true, ...rest } = ports;
  const activities = new Activities(platform.clock);
  const member = new HookedMember({
    ...rest,
    objectBytesMax,
    clock: platform.clock,
    application: applicationId === undefined ? undefined : { id: applicationId, activities },
    warn: (error) => platform.warn?.(error),
  });
  const stopping = platform.newAbortController();
  const abort = (): void => stopping.abort(undefined);
  const stop = (): void => {
    member.companion.stop();
    abort();
  };
  const attach = (replica: Replica<KvQuery, KvAnswer>): void => {
    // The member closes only the replica that its companion sees. The one that was started may be a
    // wrapper with more to release, such as the lock on a directory.
    member.closeHooks.append(() => replica.close());
    if (!watchesJobs || stopping.signal.aborted) return;
    // Format 1 has no jobs.
    const isLeader = (): boolean =>
      replica.status().leader === replica.id && member.status().format.used > 1;
    const watch = warnOfUnscheduledJobs(new Connection(member, platform), isLeader);
    whenAborted(stopping.signal, () => watch.cancel());
  };
  const program = {
    stateMachine: keepingNoCommands(member),
    companion: { ...member.companion, stop },
    isMemoryFull: () => member.machine.objectBytes > objectBytesMax,
  };
  return { member, program, activities, stopped: stopping.signal, abort, attach };
}

/**
 * The store copies whatever it keeps of a command. A program can reach both machines through `store.raw`,
 * though, so the promise holds only while neither has another `apply`.
 */
function keepingNoCommands({ machine, stateMachine }: StoreMember): MemberProgram["stateMachine"] {
  const apply: unknown = Reflect.get(stateMachine, "apply");
  return Object.defineProperty(stateMachine, "keepsCommands", {
    get: () => stateMachine.apply !== apply || StoreMachine.isPatched(machine),
  });
}

/** A member for which leaving the group is one of several steps in closing. */
class HookedMember extends StoreMember implements HookedRawStore {
  readonly closeHooks: CloseHooks = new CloseHooks(() => super.close());
  override readonly close = this.closeHooks.close;
}
