import { hasCode, messageOf, RaftError } from "@quorate/core";
import { type ArgumentSchema, checkCommandBytes, issuesText, type Scope } from "@quorate/runtime";
import { copyOf, isObject } from "../values/plain.ts";
import type { Definition } from "./definition.ts";

/** A copy of the arguments of `name`, as its schemas make them. Fails with `invalid_argument` or `too_large`. */
export function argumentsOf(
  definition: Definition,
  name: string,
  given: readonly unknown[],
  scope: Scope,
  bytesMax: number = Infinity,
): unknown[] | Promise<unknown[]> {
  const schemas = definition.schemas.get(name);
  if (schemas === undefined) return ownArguments(name, given, bytesMax);
  // A schema may make an argument smaller, so the limit applies to what it returns.
  return scope.wait("a schema", validArguments(name, ownArguments(name, given), schemas, bytesMax));
}

/** How many bytes the encoding of `item` takes at least, without the contents of the values that it holds. */
function leastBytesOf(item: unknown): number {
  if (typeof item === "string") return item.length;
  if (!isObject(item)) return 0;
  if (Array.isArray(item) || item instanceof Uint8Array) return item.length;
  return item instanceof Map || item instanceof Set ? item.size : 0;
}

/**
 * A copy of the arguments of `name`, whose caller may go on to change them. Throws `invalid_argument`, or
 * `too_large` as soon as their encoding is certain to have more than `bytesMax`.
 */
export function ownArguments(
  name: string,
  args: readonly unknown[],
  bytesMax: number = Infinity,
): unknown[] {
  try {
    const copies = new Map<object, object>();
    let bytes = 0;
    const onItem = (item: unknown): void => {
      const count = leastBytesOf(item);
      // An object that occurs twice is encoded once.
      if (count === 0 || (isObject(item) && copies.has(item))) return;
      checkCommandBytes((bytes += count), bytesMax);
    };
    return args.map((value) => copyOf(value, copies, { onItem }));
  } catch (cause) {
    if (hasCode(cause, "too_large")) throw cause;
    throw new RaftError("invalid_argument", `in the arguments of ${name}, ${messageOf(cause)}`, {
      cause,
    });
  }
}

/** What `schemas` make of the arguments. Rejects with `invalid_argument`, caused by their issues. */
async function validArguments(
  name: string,
  args: readonly unknown[],
  schemas: readonly ArgumentSchema[],
  bytesMax: number,
): Promise<unknown[]> {
  const valid = [...args];
  for (const [at, schema] of schemas.entries()) {
    const validated = await schema["~standard"].validate(args[at]);
    if (validated.issues !== undefined) {
      const message = `argument ${at + 1} of ${name}: ${issuesText(validated.issues)}`;
      throw new RaftError("invalid_argument", message, { cause: validated.issues });
    }
    valid[at] = validated.value;
  }
  return ownArguments(name, valid, bytesMax);
}
