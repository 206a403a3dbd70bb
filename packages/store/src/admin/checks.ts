import { RaftError } from "@quorate/core";
import { type AdminChange, alarmKinds, type Caller, rights } from "../model/admin.ts";
import type { ByteString } from "../model/bytes.ts";
import { endOf } from "../model/keys.ts";
import { keyBytesMax, noteBytesMax } from "../model/limits.ts";
import { checkChoice, checkRange, checkString, checkWhole } from "../model/rules.ts";

// All checks throw `invalid_argument` or `too_large`.

/** Checks the form of a caller. */
export function checkCallerFields({ user, since }: Caller): void {
  checkString("the name of a user", user, keyBytesMax);
  checkWhole("since", since);
}

/** Checks the form of a change. */
export function checkAdminChange(change: AdminChange): void {
  switch (change?.kind) {
    case "enable":
    case "fill-secret":
      checkFilled("a secret", change.secret);
      break;
    case "disable":
      break;
    case "add-user":
      checkFilled("the name of a user", change.user);
      checkText("the hash of a password", change.passwordHash ?? "");
      break;
    case "set-password":
      checkText("the name of a user", change.user);
      checkText("the hash of a password", change.passwordHash);
      break;
    case "delete-user":
      checkText("the name of a user", change.user);
      break;
    case "grant-role":
    case "revoke-role":
      checkText("the name of a user", change.user);
      checkText("the name of a role", change.role);
      break;
    case "add-role":
      checkFilled("the name of a role", change.role);
      break;
    case "delete-role":
      checkText("the name of a role", change.role);
      break;
    case "permit":
      checkText("the name of a role", change.role);
      checkRange(change.permission);
      checkChoice("may", change.permission.may, rights);
      if (endOf(change.permission) > change.permission.key) break;
      throw new RaftError("invalid_argument", "the range of a permission must not be empty");
    case "forbid":
      checkText("the name of a role", change.role);
      checkRange(change.range);
      break;
    case "raise":
    case "clear":
      checkChoice("the kind of an alarm", change.alarm?.kind, alarmKinds);
      checkText("the member of an alarm", change.alarm.member);
      break;
    case "note":
      checkFilled("the name of a note", change.name);
      checkString("a note", change.text, noteBytesMax);
      break;
    default:
      throw new RaftError("invalid_argument", "this is no change of users, roles, alarms or notes");
  }
}

function checkText(name: string, text: ByteString): void {
  checkString(name, text, keyBytesMax);
}

function checkFilled(name: string, text: ByteString): void {
  checkText(name, text);
  if (text === "") throw new RaftError("invalid_argument", `${name} must not be empty`);
}
