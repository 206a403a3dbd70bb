import { type ErrorCode, RaftError } from "./errors.ts";
import { shortened, shown } from "./shown.ts";

// Options often come from variables of the environment, and so as strings.

const offWords = /^(f|false|0|n|no|off|none|never|disabled?|null|undefined)$/i;

/** Like `shown`, where a number is wanted. A string or a bigint comes with its remedy. */
export function shownForNumber(value: unknown): string {
  if (typeof value === "bigint") return `${shownWithType(value)}. Convert it with Number(…)`;
  if (typeof value !== "string") return shown(value);
  return `the string ${shown(value)}${isNumeric(value) ? ". Convert it with Number(…)" : ""}`;
}

/** Like `shown`, for a value of the wrong type, whose text alone might look right. */
export function shownWithType(value: unknown): string {
  if (typeof value === "string") return `the string ${shown(value)}`;
  if (typeof value === "bigint") return `the bigint ${shown(value)}n`;
  if (typeof value === "function") return "a function";
  if (typeof value !== "object" || value === null) return shown(value);
  const type = Object.prototype.toString.call(value).slice("[object ".length, -1);
  if (type === "Array") return "an array";
  return type === "Object" ? "an object" : `an instance of ${shortened(type)}`;
}

/** Like `shown`, where bytes are wanted that were sent or stored. `codec` names the functions for that. */
export function shownForBytes(value: unknown, codec: string): string {
  return `${shownWithType(value)}. JSON does not keep bytes: use ${codec} from quorate/wire`;
}

/** Throws `invalid_options` unless `options` is an object. */
export function checkOptionsObject(options: unknown): void {
  if (typeof options === "object" && options !== null) return;
  throw new RaftError(
    "invalid_options",
    `options must be an object: got ${shownWithType(options)}`,
  );
}

/** Returns `value` if it is a boolean, and throws otherwise: the string "false" must not count as true. */
export function checkFlag(
  name: string,
  value: unknown,
  code: ErrorCode = "invalid_options",
): boolean {
  if (typeof value === "boolean") return value;
  const got =
    typeof value === "string"
      ? `the string ${shown(value)}. Convert it with a comparison, such as … === "true"`
      : shown(value);
  throw new RaftError(code, `${name} must be true or false: got ${got}`);
}

/**
 * Whether an option is on that any truthy value turns on. Throws `invalid_options` for a string that says the
 * opposite, such as "false".
 */
export function isOn(name: string, value: unknown): boolean {
  const saysOff = typeof value === "string" && offWords.test(value.trim());
  return saysOff ? checkFlag(name, value) : Boolean(value);
}

/**
 * `options` with numbers for the times and limits that were given as strings, where these were never refused:
 * a sum would join them. Throws `invalid_options` for one that is no number.
 */
export function withNumbers<Options extends object>(options: Options): Options {
  let result = options;
  for (const [name, value] of Object.entries(options)) {
    if (typeof value !== "string" || !/(Ms|Max)$/.test(name)) continue;
    if (!isNumeric(value)) {
      throw new RaftError(
        "invalid_options",
        `${name} must be a number: got ${shownForNumber(value)}`,
      );
    }
    result = { ...result, [name]: Number(value) };
  }
  return result;
}

function isNumeric(text: string): boolean {
  return text.trim() !== "" && !Number.isNaN(Number(text));
}
