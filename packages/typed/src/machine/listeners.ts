import { hasCode, ignoreError, RaftError } from "@quorate/core";
import { type Clock, innerOf, type LocalCopy, retryingTimeoutMsOf, Scope } from "@quorate/runtime";
import type { ReplicatedReplica } from "./caller.ts";
import type { Platform } from "./definition.ts";
import type { ReplicatedQuery, UntypedListener } from "./defined.ts";

/** How long a listener waits before it tries again to follow a new replica, in milliseconds. */
const retryMs = 100;

type Reader = Pick<ReplicatedReplica, "read">;

/** Lets `listener` hear what `replica` applies, until the function is called that this resolves with. */
export function listen(
  replica: ReplicatedReplica,
  platform: Platform,
  listener: UntypedListener,
): Promise<() => void> {
  const local = innerOf(replica).localCopy;
  return local === undefined
    ? listenOn(replica, platform.clock, listener)
    : listenOnCopies(local, retryingTimeoutMsOf(replica), platform, listener);
}

async function listenOn(
  replica: Reader,
  clock: Clock,
  listener: UntypedListener,
): Promise<() => void> {
  let isOver = false;
  let remove: (() => void) | undefined;
  const end = (): void => {
    isOver = true;
    remove?.();
  };
  const life = innerOf(replica).life;
  const query: ReplicatedQuery = {
    kind: "listen",
    listener: (change, state) => {
      if (isOver) return end();
      if (life?.isRejoining !== true) return listener(change, state);
      // The state is going back to its beginning. The listener hears of it again once it has caught up.
      remove?.();
      return again();
    },
    onListening: (given) => void (remove = given),
  };
  const begin = () => replica.read(query, { consistency: "local" });
  const again = (): void =>
    void begin().catch((error: unknown) => {
      ignoreError(error);
      if (isOver || (life?.isRejoining !== true && !hasCode(error, "unavailable"))) return;
      clock.setTimer(retryMs, again).keepAlive?.(false);
    });
  try {
    await begin();
    return end;
  } catch (error) {
    // A read that was given up may still be carried out, and register the listener.
    end();
    throw error;
  }
}

/** Follows the copy of the group on this host, and each later one that takes its place. */
async function listenOnCopies(
  local: LocalCopy,
  timeoutMs: number,
  platform: Platform,
  listener: UntypedListener,
): Promise<() => void> {
  let plan = local.plan();
  if (plan === "ended") throw new RaftError("closed", `the replica of ${local.name} has ended`);
  const remedy =
    "choose the hosts of the group with `hosts`, or give it as many `copies` as there are hosts";
  if (plan === "elsewhere") {
    const reason = `onApplied needs a copy of the group ${local.name}, and this host has none`;
    throw new RaftError("invalid_argument", `${reason}: ${remedy}`);
  }
  let current: Reader | undefined;
  let leave: (() => void) | undefined;
  let onBegun: (() => void) | undefined;
  const begun = new Promise<void>((resolve) => (onBegun = resolve));
  const look = (): void => {
    if (plan === "here" && local.plan() === "elsewhere") {
      const news = `a listener of onApplied hears nothing, since the group ${local.name} has left this host`;
      platform.notify?.(`${news}: ${remedy}`);
    }
    plan = local.plan();
    const copy = local.current();
    if (copy === current) return;
    leave?.();
    current = copy;
    if (copy === undefined) return;
    let isLeft = false;
    const listening = listenOn(copy, platform.clock, (change, state) => {
      onBegun?.();
      return isLeft ? undefined : listener(change, state);
    }).catch(ignoreError);
    leave = () => {
      isLeft = true;
      void listening.then((end) => end?.());
    };
  };
  const unfollow = local.onChange(look);
  const end = (): void => {
    unfollow();
    leave?.();
  };
  look();
  try {
    await Scope.ofCall(platform.clock, { timeoutMs }, timeoutMs).wait(
      `the copy of ${local.name} here`,
      begun,
    );
    return end;
  } catch (error) {
    end();
    throw error;
  }
}
