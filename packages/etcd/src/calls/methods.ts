import type { DescMethod, Message } from "@bufbuild/protobuf";
import type { Call, Served, Sink } from "../api/call.ts";

/**
 * The most fields in a request, with those of its parts: twice what the largest transaction can have. A field
 * of two bytes takes a hundred times the memory once it is decoded, so they are counted before that.
 */
export const fieldCountMax = 32_768;

/** An answer as a handler gives it: fields that are not set may be missing. */
export type Answer = Readonly<Record<string, unknown>>;

/** A method that can be called. */
export interface Method {
  readonly description: DescMethod;
  /** As gRPC names it: `/etcdserverpb.KV/Put`. */
  readonly path: string;
  readonly takesStream: boolean;
  readonly givesStream: boolean;
  /** Whether a call may last for as long as its client likes. */
  readonly mayLast: boolean;
  /** Whether it would take effect a second time if a client repeated it. */
  readonly isWrite: boolean;
  /** Resolves with the answer, unless it gives a stream. */
  run(
    input: Message | AsyncIterable<Message>,
    call: Call,
    sink: Sink<Answer>,
  ): Promise<Answer | undefined>;
}

/** The methods of `services`, by their paths. */
export function methodsOf(services: readonly Served[]): ReadonlyMap<string, Method> {
  const methods = new Map<string, Method>();
  for (const { service, handlers } of services) {
    for (const description of service.methods) {
      const { name, localName, methodKind } = description;
      const run = handlers[localName];
      if (!isHandler(run)) throw new TypeError(`${service.typeName} lacks ${localName}`);
      const path = `/${service.typeName}/${name}`;
      methods.set(path, {
        description,
        path,
        takesStream: methodKind === "bidi_streaming",
        givesStream: methodKind !== "unary",
        mayLast: methodKind !== "unary" || name === "Lock" || name === "Campaign",
        isWrite: /^\/etcdserverpb\.KV\/(Put|DeleteRange|Txn)$/.test(path),
        run: run.bind(handlers),
      });
    }
  }
  return methods;
}

function isHandler(value: unknown): value is Method["run"] {
  return typeof value === "function";
}
