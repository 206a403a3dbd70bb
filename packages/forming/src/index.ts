// Groups that form themselves. Nothing here needs Node.js: `startReplica` gives an instance its ports there.

export {
  decodeClaim as decodeBackupClaim,
  encodeClaim as encodeBackupClaim,
  filesIn as backupFilesIn,
} from "./backup/layout.ts";
export { type BackupTarget, isBackupTarget } from "./backup/target.ts";
export { watchFileName } from "./backup/watch-file.ts";
export { Folder as InstanceFolder } from "./folder.ts";
export { stateName as instanceFileName } from "./state-name.ts";
export { departureMsMax } from "./departure-time.ts";
export { Instance } from "./instance.ts";
export { decodeConfirmation, decodeLeaseRecord, encodeLeaseMessage } from "./lease/messages.ts";
export {
  decodeAnswer,
  decodeFolderState,
  decodeQuestion,
  decodeReceipt,
  decodeRequest as decodeMemberRequest,
  encodeMessage as encodeInstanceMessage,
  messageBytesMax as instanceMessageBytesMax,
} from "./messages.ts";
export type { Endpoint, FolderPool } from "./ports.ts";
export { instanceCountMax, times as formingTimes } from "./rules/limits.ts";
export type { ContinuationPlan } from "./rules/continuation-plan.ts";
