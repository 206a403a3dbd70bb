import { ApiError } from "@quorate/client";
import { adminTimeoutMsMax, JsonFields } from "@quorate/client/internal";
import { type LogIndex, type NodeId, shown } from "@quorate/core";
import { isPeerAddress } from "@quorate/node";
import { type MemberOrNew, type MemberWish, type NewMember, wishKinds } from "@quorate/runtime";

/** What the body of `POST /v1/members` asks for. */
export interface ChangeRequest {
  readonly wish: MemberWish;
  /**
   * The index of the configuration to which the change applies, or undefined for any configuration.
   */
  readonly ifIndex: LogIndex | undefined;
  /** Whether to answer with the plan, and do nothing. */
  readonly dryRun: boolean;
  readonly timeoutMs: number | undefined;
}

/** What the body of `POST /v1/leader` asks for. */
export interface TransferRequest {
  /** The new leader; undefined for the most up-to-date voter. */
  readonly to: NodeId | undefined;
  readonly timeoutMs: number | undefined;
}

/** Parses a membership change. Throws `invalid_argument`. */
export function decodeChange(bytes: Uint8Array): ChangeRequest {
  const body = JsonFields.parse(bytes);
  const ifIndex = body.condition("ifIndex");
  const dryRun = body.boolean("dryRun") ?? false;
  const timeoutMs = timeoutMsIn(body);
  const wish = decodeWish(body);
  body.finish();
  return { wish, ifIndex, dryRun, timeoutMs };
}

/** Parses a leadership transfer. Throws `invalid_argument`. */
export function decodeTransfer(bytes: Uint8Array): TransferRequest {
  const body = JsonFields.parse(bytes);
  const to = body.integer("to", 1);
  const timeoutMs = timeoutMsIn(body);
  body.finish();
  return { to, timeoutMs };
}

/** Parses the body of a request for a snapshot, which can contain only a timeout. */
export function decodeSnapshotRequest(bytes: Uint8Array): {
  readonly timeoutMs: number | undefined;
} {
  const body = JsonFields.parse(bytes);
  const timeoutMs = timeoutMsIn(body);
  body.finish();
  return { timeoutMs };
}

/** Reads the fields of a wish, named as in `MemberWish`; the replica validates their values. */
function decodeWish(body: JsonFields): MemberWish {
  const kind = body.require("kind", body.text("kind"));
  const ownId = (): NodeId => body.require("id", body.integer("id", 1));
  switch (kind) {
    case "add":
      return { kind, as: roleIn(body), ...decodeNewMember(body) };
    case "remove":
    case "promote":
    case "demote":
      return { kind, id: ownId() };
    case "replace": {
      const id = ownId();
      const by = body.require("by", body.object("by"));
      const member = decodeNewMember(by);
      by.finish();
      return { kind, id, by: member };
    }
    case "set":
      return {
        kind,
        voters: body.require("voters", membersIn(body, "voters")),
        learners: membersIn(body, "learners"),
      };
    case "update":
      return {
        kind,
        id: ownId(),
        address: addressIn(body),
        priority: body.integer("priority", 0),
      };
    default:
      throw new ApiError(
        "invalid_argument",
        `kind is ${shown(kind)}, must be one of ${wishKinds.join(", ")}`,
      );
  }
}

function roleIn(body: JsonFields): "voter" | "learner" | undefined {
  const role = body.text("as");
  if (role === undefined || role === "voter" || role === "learner") return role;
  throw new ApiError("invalid_argument", `as is ${shown(role)}, must be voter or learner`);
}

function decodeNewMember(fields: JsonFields): NewMember {
  return {
    id: fields.require("id", fields.integer("id", 1)),
    address: fields.require("address", addressIn(fields)),
    priority: fields.integer("priority", 0),
  };
}

/** The address at which other nodes reach a member, if it is given; empty if only the member knows it. */
function addressIn(fields: JsonFields): string | undefined {
  const address = fields.text("address");
  if (address === undefined || address === "" || isPeerAddress(address)) return address;
  throw new ApiError(
    "invalid_argument",
    `address is ${shown(address)}, must be HOST:PORT or [IPV6]:PORT`,
  );
}

function membersIn(body: JsonFields, name: string): readonly MemberOrNew[] | undefined {
  return body.list(name)?.map(({ value, path }): MemberOrNew => {
    if (typeof value === "number") return value;
    const fields = JsonFields.of(value, path);
    const member = decodeNewMember(fields);
    fields.finish();
    return member;
  });
}

function timeoutMsIn(body: JsonFields): number | undefined {
  const timeoutMs = body.integer("timeoutMs", 1);
  if (timeoutMs === undefined || timeoutMs <= adminTimeoutMsMax) return timeoutMs;
  throw new ApiError("invalid_argument", `timeoutMs must be at most ${adminTimeoutMsMax}`);
}
