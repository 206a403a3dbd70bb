import type { Served } from "../api/call.ts";
import { Code, EtcdError } from "../api/errors.ts";
import { statusOf } from "../api/status.ts";

/** The statuses that say for certain that the store has not done what it was asked. */
const refusals: ReadonlySet<number> = new Set([
  Code.invalidArgument,
  Code.notFound,
  Code.permissionDenied,
  Code.resourceExhausted,
  Code.dataLoss,
  Code.unauthenticated,
]);

/**
 * Wraps a service so that its refusals keep their text and have the status *unknown*. etcd serves
 * locks and elections through a client of its own, which drops the status.
 */
export function withUnknownRefusals({ service, handlers }: Served): Served {
  const wrapped = Object.entries(handlers).map(([name, handler]): [string, unknown] => {
    if (typeof handler !== "function") return [name, handler];
    const call = async (...args: unknown[]): Promise<unknown> => {
      try {
        return await Reflect.apply(handler, handlers, args);
      } catch (error) {
        const { code, message } = statusOf(error);
        throw refusals.has(code) ? new EtcdError(Code.unknown, message) : error;
      }
    };
    return [name, call];
  });
  return { service, handlers: Object.fromEntries(wrapped) };
}
