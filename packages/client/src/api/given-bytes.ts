import { ApiError } from "./error.ts";

/**
 * The bytes of `given`, which is called `name`: a string stands for its UTF-8. Throws `invalid_argument` for
 * anything else, which may come from JavaScript.
 */
export function givenBytes(name: string, given: unknown): Uint8Array {
  if (given instanceof Uint8Array) return given;
  if (typeof given === "string") return Buffer.from(given);
  throw new ApiError("invalid_argument", `${name} must be a Uint8Array or a string`);
}
