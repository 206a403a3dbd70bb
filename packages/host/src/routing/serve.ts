import { asError, none, RaftError, unreachable } from "@quorate/core";
import type { ValueBytes } from "../api/ports.ts";
import { encodeReply, type Reply, type Routed } from "./codec.ts";
import { type Copy, type Route, transferOn, withoutEnd } from "./route.ts";
import { encodeThrown, encodeValue } from "./values.ts";

/** How much sooner than its caller a copy gives up, at most, so that "not-applied" arrives in time. */
const returnMsMax = 50;
const noBytes = new Uint8Array(0);

type Result = Omit<Reply, "leader" | "term">;

/** Makes the call of another host on the copy here, and returns the reply. */
export async function serve(
  route: Route | undefined,
  call: Routed,
  timeoutMs: number,
  values: ValueBytes,
): Promise<Uint8Array> {
  let result: Result;
  try {
    const leftMs = timeoutMs - Math.min(returnMsMax, timeoutMs / 10);
    result = await make(copyFor(route, call), call, leftMs, values);
  } catch (thrown) {
    result = failureOf(withoutEnd(thrown), call, values);
  }
  const { leader = none, term = 0 } = route?.copy === undefined ? {} : route;
  return encodeReply({ leader, term, ...result });
}

/** Throws `unavailable` if the caller had better ask another host. */
function copyFor(route: Route | undefined, { method, consistency }: Routed): Copy {
  if (route === undefined) throw new RaftError("unavailable", "it does not know the group yet");
  if (route.copy === undefined) throw route.absence();
  // This copy may be cut off from the others. If the call waited here, it could not go to them.
  if (route.leader === none && method !== "snapshot" && consistency !== "local") {
    throw new RaftError("unavailable", "it knows no leader");
  }
  return route.copy;
}

async function make(
  copy: Copy,
  { method, payload = noBytes, consistency, stalenessMsMax, atLeast, to }: Routed,
  timeoutMs: number,
  values: ValueBytes,
): Promise<Result> {
  switch (method) {
    case "propose": {
      const { index, result } = await copy.propose(payload, { timeoutMs });
      return { index, payload: result };
    }
    case "read": {
      const options = { timeoutMs, consistency, stalenessMsMax, atLeast };
      const { index, answer } = await copy.read(values.decode(payload), options);
      return { index, payload: encodeValue(values, "the answer to a query", answer) };
    }
    case "transfer":
      return { index: await transferOn(copy, to, { timeoutMs }), payload: noBytes };
    case "snapshot": {
      const { index, term, bytes } = await copy.snapshot({ timeoutMs });
      return { index, payload: values.encode([term, bytes]) };
    }
    case "probe":
      return { index: none, payload: noBytes };
    default:
      return unreachable(method);
  }
}

function failureOf(thrown: unknown, { method }: Routed, values: ValueBytes): Result {
  if (thrown instanceof RaftError) return { index: none, payload: noBytes, error: thrown };
  if (method === "read") {
    return { index: none, payload: encodeThrown(values, thrown), isThrown: true };
  }
  const error = new RaftError("state_machine_failed", asError(thrown).message);
  return { index: none, payload: noBytes, error };
}
