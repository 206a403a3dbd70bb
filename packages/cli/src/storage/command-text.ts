import { bufferOf, operationJson } from "@quorate/client/internal";
import {
  type AdminChange,
  type Bytes,
  type Comparison,
  decodeStoreCommand,
  endOfKeys,
  type HistoryLimits,
  type KeyRange,
  type NoCommand,
  noLease,
  type Operation,
  type Step,
} from "@quorate/store";
import { printableJson } from "../shell/printable.ts";

/** How much to show of a value, or of an unknown command, in bytes. */
const valueBytesShown = 40;

/** A command of the store, of any format, in one line. */
export function describeStoreCommand(data: Uint8Array): string {
  const command = decodeStoreCommand(data);
  switch (command.kind) {
    case "put":
      return `put ${quoted(command.key)} = ${beginningOf(command.value)}`;
    case "delete":
      return `delete ${quoted(command.key)}`;
    case "steps":
      return command.steps.map((step) => describeStep(step) + describeCaller(step)).join("; ");
    case "malformed":
    case "unsupported":
      return describeUnreadable(command, data);
  }
}

function describeStep(step: Step): string {
  switch (step.kind) {
    case "upgrade":
      return `use format ${step.format ?? 2}, and ${describeLimits(step.limits)}`;
    case "limit-history":
      return describeLimits(step.limits);
    case "write":
      return describeOperation(step.operation);
    case "increment": {
      const upTo = step.max === undefined ? "" : ` up to ${step.max}`;
      const downTo = step.min === undefined ? "" : ` down to ${step.min}`;
      const lasting = step.ttlMs === undefined ? "" : `, for ${step.ttlMs} ms`;
      const anew = step.restarts === true ? " from now" : "";
      return `add ${step.by} to ${quoted(step.key)}${upTo}${downTo}${lasting}${anew}`;
    }
    case "compact":
      return `forget the history before revision ${step.revision}`;
    case "bump":
      return `bump the revision after the restore at index ${step.index}`;
    case "grant":
      return `grant lease ${step.id} for ${step.ttlMs} ms`;
    case "revoke":
    case "expire":
      return `${step.kind} lease ${step.id}`;
    case "checkpoint":
      return `note that lease ${step.id} is ${step.checkpoint.ageMs} ms old`;
    case "renewed":
    case "unheld":
      return `note that lease ${step.id} is ${step.kind}`;
    case "clock":
      return `note that the group's clock shows ${step.checkpoint.ageMs} ms`;
    case "date":
      return `count the leases ${step.first} to ${step.last} from ${step.startMs} ms`;
    case "expire-keys":
      return `expire up to ${step.countMax} keys that end by ${step.untilMs} ms`;
    case "drop-windows":
      return `drop up to ${step.countMax} windows that end by ${step.untilMs} ms`;
    case "promote":
      return `make lease ${step.id} renewable`;
    case "administer":
      return describeAdminChange(step.change);
  }
}

function describeCaller({ caller }: Step): string {
  return caller === undefined || caller.user === "" ? "" : ` as ${quoted(caller.user)}`;
}

/** Leaves out secrets, and the hashes of passwords. */
function describeAdminChange(change: AdminChange): string {
  const words: string[] = [change.kind];
  if ("user" in change) words.push(quoted(change.user));
  if ("role" in change) words.push(quoted(change.role));
  if ("permission" in change) words.push(change.permission.may, describeKeys(change.permission));
  if ("range" in change) words.push(describeKeys(change.range));
  if ("alarm" in change) words.push(change.alarm.kind, "of", quoted(change.alarm.member));
  if ("name" in change) words.push(quoted(change.name), "=", beginningOf(change.text));
  if (change.kind === "enable" || change.kind === "disable") words.push("access control");
  return words.join(" ");
}

function describeLimits({ countMax, bytesMax }: HistoryLimits): string {
  return `limit the history to ${countMax} changes and ${bytesMax} bytes`;
}

function describeOperation(operation: Operation): string {
  switch (operation.kind) {
    case "put": {
      const { key, value, lease = noLease, ttlMs, keepValue, keepLease } = operation;
      const put = `put ${quoted(key)} = ${keepValue === true ? "its value" : beginningOf(value)}`;
      if (ttlMs !== undefined) return `${put}, for ${ttlMs} ms`;
      if (keepLease === true) return `${put} with its lease`;
      return lease === noLease ? put : `${put} with lease ${lease}`;
    }
    case "delete":
      return `delete ${describeKeys(operation)}`;
    case "range":
      return `get ${describeKeys(operation)}`;
    case "transaction": {
      const parts = [
        `if (${operation.comparisons.map(describeComparison).join(", ")})`,
        `then (${operation.success.map(describeOperation).join(", ")})`,
        `else (${operation.failure.map(describeOperation).join(", ")})`,
      ];
      return parts.join(" ");
    }
  }
}

function describeComparison(comparison: Comparison): string {
  const { target, is, operand } = comparison;
  const shown = typeof operand === "number" ? operand : beginningOf(operand);
  return `${target} of ${describeKeys(comparison)} ${is} ${shown}`;
}

function describeKeys({ key, end }: KeyRange): string {
  if (end === undefined) return quoted(key);
  return `${quoted(key)} to ${end === endOfKeys ? "the end" : `before ${quoted(end)}`}`;
}

/** A command of a program that embeds a replica, or of a later version of the key-value store. */
export function describeUnreadable(found: NoCommand, data: Uint8Array): string {
  const why = found.kind === "malformed" ? found.reason : `its version is ${found.version}`;
  return `${beginningOf(data)}, not a command of this key-value store: ${why}`;
}

/** The first bytes, and how many more there are. */
function beginningOf(bytes: Bytes): string {
  const more = bytes.length - valueBytesShown;
  return `${quoted(bytes.slice(0, valueBytesShown))}${more > 0 ? ` and ${more} bytes` : ""}`;
}

/** Text if the bytes are valid text, otherwise hexadecimal. */
export function quoted(bytes: Bytes): string {
  const buffer = bufferOf(bytes);
  const text = buffer.toString();
  // Bytes that are not valid text do not survive the round trip.
  return Buffer.from(text).equals(buffer) ? printableJson(text) : `0x${buffer.toString("hex")}`;
}

/** A command of the store, as a value for JSON. An operation has the form that `quorate txn` takes. */
export function storeCommandJson(data: Uint8Array): object {
  const command = decodeStoreCommand(data);
  switch (command.kind) {
    case "put":
      return { ...command, key: base64(command.key), value: base64(command.value) };
    case "delete":
      return { ...command, key: base64(command.key) };
    case "steps":
      return { ...command, steps: command.steps.map(stepJson) };
    case "malformed":
    case "unsupported":
      return command;
  }
}

/** Leaves out secrets, and the hashes of passwords. */
function stepJson(step: Step): object {
  if (step.kind === "administer") {
    return { ...step, change: { ...step.change, secret: undefined, passwordHash: undefined } };
  }
  return step.kind === "write" ? { ...step, operation: operationJson(step.operation) } : step;
}

/** `bytes` in base64. */
export function base64(bytes: Uint8Array): string {
  return bufferOf(bytes).toString("base64");
}
