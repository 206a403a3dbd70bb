/** How many characters of one value a message quotes. Names, addresses and most paths and keys fit. */
const quoteLengthMax = 1000;
/** How long a whole message may be, and how much of its end is kept, since that says what to do. */
const messageLengthMax = 8000;
const messageEndLength = 1000;

/** What a terminal would obey, and what ends a line or turns it around, but JSON leaves as it is. */
const controls = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;

/**
 * `text` in at most `lengthMax` characters. A longer text keeps its beginning and its last `endLength`
 * characters, with an ellipsis in place of the rest. No surrogate pair is split.
 */
export function shortened(text: string, lengthMax: number = quoteLengthMax, endLength = 0): string {
  if (text.length <= lengthMax) return text;
  const start = text.slice(0, lengthMax - endLength - 1).replace(/\p{Surrogate}$/u, "");
  const end = text.slice(text.length - endLength).replace(/^\p{Surrogate}/u, "");
  return `${start}…${end}`;
}

/**
 * Formats `value` for an error message, as a program would write it: text is in quotation marks,
 * with its control characters escaped. Only the beginning of a long value is shown.
 */
export function shown(value: unknown): string {
  if (typeof value === "string") {
    return JSON.stringify(shortened(value)).replaceAll(controls, escaped);
  }
  const isList = Array.isArray(value) || value instanceof Uint8Array;
  try {
    return shortened(String(isList ? value.slice(0, quoteLengthMax) : value));
  } catch {
    // An object without a prototype cannot be converted to a string.
    return Object.prototype.toString.call(value);
  }
}

/**
 * `message` at a length that a log can take. The classes of errors apply this, because a message may include
 * text that has not passed through `shown`: a path, or the message of another process or of a library.
 */
export function limitedMessage(message: string): string {
  return shortened(message, messageLengthMax, messageEndLength);
}

/** Ends `text` with a full stop, unless it is a question, or a message from elsewhere that has its own. */
export function punctuated(text: string): string {
  const trimmed = text.trimEnd();
  return /[.?!]$/.test(trimmed) ? trimmed : `${trimmed}.`;
}

/** The escape sequence of JSON for one UTF-16 code unit. */
export function escaped(unit: string): string {
  return `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
