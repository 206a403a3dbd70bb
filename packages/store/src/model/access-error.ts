import { type ErrorCode, RaftError, recognizeCopies } from "@quorate/core";

/**
 * The reasons for which the access rules can refuse a call, or a change of the rules. Encoded
 * results refer to a reason by its position in this list.
 */
export const accessErrorCodes = [
  "anonymous",
  "stale-login",
  "denied",
  "user-exists",
  "user-not-found",
  "role-exists",
  "role-not-found",
  "role-not-granted",
  "permission-not-granted",
  "no-root-user",
  "no-root-role",
  "root-needed",
] as const;

/** A reason for which the access rules refuse a call, or a change of the rules. */
export type AccessErrorCode = (typeof accessErrorCodes)[number];

const meanings: Record<AccessErrorCode, readonly [ErrorCode, string]> = {
  anonymous: ["unauthenticated", "the store controls access: log in as one of its users"],
  "stale-login": ["unauthenticated", "the user has a new password, or is deleted: log in again"],
  denied: ["permission_denied", "no role of the user permits this"],
  "user-exists": ["invalid_change", "there already is a user with this name"],
  "user-not-found": ["invalid_change", "there is no user with this name"],
  "role-exists": ["invalid_change", "there already is a role with this name"],
  "role-not-found": ["invalid_change", "there is no role with this name"],
  "role-not-granted": ["invalid_change", "the user does not have this role"],
  "permission-not-granted": ["invalid_change", "the role has no permission for this very range"],
  "no-root-user": ["invalid_change", "add the user root first"],
  "no-root-role": ["invalid_change", "give the user root the role root first"],
  "root-needed": ["invalid_change", "the user root keeps the role root while access is controlled"],
};

/** A refusal by the rules, with the code `unauthenticated`, `permission_denied` or `invalid_change`. */
export class AccessError extends RaftError {
  static {
    recognizeCopies(this, "AccessError");
  }

  readonly flaw: AccessErrorCode;

  constructor(code: AccessErrorCode) {
    super(meanings[code][0], meanings[code][1]);
    this.flaw = code;
  }
}
