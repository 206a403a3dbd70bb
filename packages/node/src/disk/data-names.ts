// A data directory may also hold files of the user's, so Quorate tells its own by their names.
import { instanceFileName, watchFileName } from "@quorate/forming";
import { divergenceMarkName, isRemnant, parseFileName } from "@quorate/wal";

/** The file in which the holder of a local group's folder writes its process id, a space, and its address. */
export const addressName = "address";
/** The file with the secret of a local group. */
export const secretName = "secret";
/** Records every recovery of a directory, so that a later one does not use an old cluster id again. */
export const lineageName = "lineage.jsonl";
/** The name of a flight record, with its number. */
export const flightName: RegExp = /^flight-([1-9]\d{0,8})\.qfr$/;
/** The name of a folder of a fixed member, or of a process of a local group. */
export const numberedName: RegExp = /^[1-9]\d*$/;
/** The name of the folder of one of a host's logs. */
export const hostLogName: RegExp = /^(catalog|group-\d+-\d+)$/;

const fixedNames = new Set([instanceFileName, watchFileName, divergenceMarkName, lineageName]);
const rescuedName = /\.rescued-.+\.q?snap$/;
/** The endings of files that are unfinished, or that an instance has set aside. */
const endings = /(\.tmp)?(\.removed|\.abandoned)?$/;

/** Whether `name` is that of a file which a member keeps beside its log, or of a part of that log. */
export function isDataFileName(name: string): boolean {
  const plain = name.replace(endings, "");
  if (parseFileName(plain) !== undefined || isRemnant(plain)) return true;
  return fixedNames.has(plain) || flightName.test(name) || rescuedName.test(name);
}
