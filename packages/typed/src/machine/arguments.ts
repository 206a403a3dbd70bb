import { messageOf, RaftError } from "@quorate/core";
import { type ArgumentSchema, issuesText } from "@quorate/runtime";
import { copyOf } from "../values/plain.ts";

/** A copy of the arguments of `name`, whose caller may go on to change them. Throws `invalid_argument`. */
export function ownArguments(name: string, args: readonly unknown[]): unknown[] {
  try {
    const copies = new Map<object, object>();
    return args.map((value) => copyOf(value, copies));
  } catch (cause) {
    throw new RaftError("invalid_argument", `in the arguments of ${name}, ${messageOf(cause)}`, {
      cause,
    });
  }
}

/** What `schemas` make of the arguments. Rejects with `invalid_argument`, caused by their issues. */
export async function validArguments(
  name: string,
  args: readonly unknown[],
  schemas: readonly ArgumentSchema[],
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
  return ownArguments(name, valid);
}
