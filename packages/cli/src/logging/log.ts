import { type InspectColor, styleText } from "node:util";
import { Option } from "commander";
import { pino, stdTimeFunctions, type Logger } from "pino";

/** The format of log lines. `json`: one object per line, for machines. `pretty`: for people at a terminal. */
export type LogFormat = "json" | "pretty";

/** How much is logged: each level includes those before it. */
const logLevels = ["fatal", "error", "warn", "info", "debug"] as const;

/** One of `logLevels`. */
export type LogLevel = (typeof logLevels)[number];

const levelStyles: Readonly<Record<string, InspectColor>> = {
  fatal: "red",
  error: "red",
  warn: "yellow",
  info: "green",
  debug: "dim",
};

/** The option for the log level; the default is `level`. */
export function logLevelOption(level: LogLevel): Option {
  return new Option("--log-level <level>", "how much to log").choices(logLevels).default(level);
}

/** Where log lines go. `write` receives whole lines. */
export interface LogSink {
  write(line: string): void;
}

/** What a log calls its node. An instance has no id at first, and may get another later. */
export type LoggedNode = number | string | (() => number | undefined);

/** A log for `node` that writes lines in `format` to `sink`. */
export function createLog(
  node: LoggedNode,
  options: { readonly format: LogFormat; readonly level: LogLevel; readonly color?: boolean },
  sink: LogSink,
): Logger {
  const pretty: LogSink = {
    write: (line) => sink.write(prettyLine(line, options.color ?? false)),
  };
  return pino(
    {
      level: options.level,
      messageKey: "message",
      ...(typeof node === "function"
        ? { base: null, mixin: () => ({ node: node() }) }
        : { base: { node } }),
      timestamp: stdTimeFunctions.isoTime,
      formatters: { level: (level) => ({ level }) },
    },
    options.format === "pretty" ? pretty : sink,
  );
}

/**
 * Formats the JSON log line `line` for people: time, level, message, and the other fields as `name=value`.
 * Leaves out the kind of an event, since the message says the same in other words.
 */
export function prettyLine(line: string, color: boolean): string {
  const fields: unknown = JSON.parse(line);
  if (typeof fields !== "object" || fields === null) return line;
  let [time, level, message, rest] = ["", "", "", ""];
  for (const [name, value] of Object.entries(fields)) {
    const text = visible(typeof value === "string" ? value : JSON.stringify(value));
    if (name === "time") time = text.slice(11, 23);
    else if (name === "level") level = text;
    else if (name === "message") message = text;
    else if (name === "event") continue;
    else if (name === "err") rest += `\n  ${describeError(value)}`;
    else rest += ` ${name}=${text}`;
  }
  const paint = (style: InspectColor | undefined, text: string): string =>
    color && style !== undefined ? styleText(style, text, { validateStream: false }) : text;
  return `${paint("dim", time)} ${paint(levelStyles[level], level.padEnd(5))} ${message}${paint("dim", rest)}\n`;
}

/** Escapes control characters: a stranger may have sent them to forge lines, or to confuse a terminal. */
function visible(text: string): string {
  const escaped = (character: string): string =>
    `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return text.replaceAll(/\p{Cc}/gu, escaped);
}

function describeError(value: unknown): string {
  const stack: unknown =
    typeof value === "object" && value !== null && "stack" in value ? value.stack : value;
  return String(stack).replaceAll("\n", "\n  ");
}
