import { limitedMessage } from "@quorate/core";

/** The statuses of gRPC. */
export const Code = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;

/** The errors that clients know by their text, which follows `etcdserver: `. */
const known = {
  watchCanceled: [1, "watch canceled"],
  canceled: [1, "request canceled"],
  keyNotProvided: [3, "key is not provided"],
  keyNotFound: [3, "key not found"],
  valueProvided: [3, "value is provided"],
  leaseProvided: [3, "lease is provided"],
  tooManyOperations: [3, "too many operations in txn request"],
  duplicateKey: [3, "duplicate key given in txn request"],
  invalidSortOption: [3, "invalid sort option"],
  memberBadUrls: [3, "given member URLs are invalid"],
  requestTooLarge: [3, "request is too large"],
  userEmpty: [3, "user name is empty"],
  roleEmpty: [3, "role name is empty"],
  authFailed: [3, "authentication failed, invalid user ID or password"],
  permissionNotGiven: [3, "permission not given"],
  invalidAuthManagement: [3, "invalid auth management"],
  authOldRevision: [3, "revision of auth store is old"],
  wrongDowngradeVersionFormat: [3, "wrong downgrade target version format"],
  invalidDowngradeTargetVersion: [3, "invalid downgrade target version"],
  leaseNotFound: [5, "requested lease not found"],
  memberNotFound: [5, "member not found"],
  permissionDenied: [7, "permission denied"],
  noSpace: [8, "mvcc: database space exceeded"],
  tooManyRequests: [8, "too many requests"],
  leaseExists: [9, "lease already exists"],
  memberExists: [9, "member ID already exist"],
  peerUrlExists: [9, "Peer URLs already exists"],
  notEnoughStarted: [9, "re-configuration failed due to not enough started members"],
  memberNotLearner: [9, "can only promote a learner member"],
  learnerNotReady: [9, "can only promote a learner member which is in sync with leader"],
  tooManyLearners: [9, "too many learner members in cluster"],
  noRootUser: [9, "root user does not exist"],
  noRootRole: [9, "root user does not have root role"],
  userExists: [9, "user name already exists"],
  userNotFound: [9, "user name not found"],
  roleExists: [9, "role name already exists"],
  roleNotFound: [9, "role name not found"],
  roleNotGranted: [9, "role is not granted to the user"],
  permissionNotGranted: [9, "permission is not granted to the role"],
  authNotEnabled: [9, "authentication is not enabled"],
  notLeader: [9, "not leader"],
  notSupportedForLearner: [9, "rpc not supported for learner"],
  badLeaderTransferee: [9, "bad leader transferee"],
  compacted: [11, "mvcc: required revision has been compacted"],
  futureRevision: [11, "mvcc: required revision is a future revision"],
  leaseTtlTooLarge: [11, "too large lease TTL"],
  noLeader: [14, "no leader"],
  leaderChanged: [14, "leader changed"],
  stopped: [14, "server stopped"],
  timeout: [14, "request timed out"],
  unhealthy: [14, "unhealthy cluster"],
  corrupt: [15, "corrupt cluster"],
  invalidAuthToken: [16, "invalid auth token"],
} as const;

/** The name of an error that clients know. */
export type EtcdErrorName = keyof typeof known;

/** The end of a call that failed: a status of gRPC, and its text as the message. */
export class EtcdError extends Error {
  override readonly name = "EtcdError";
  readonly code: number;

  constructor(code: number, message: string) {
    super(limitedMessage(message));
    this.code = code;
  }
}

/** An error that clients know. */
export function etcdError(name: EtcdErrorName): EtcdError {
  const [code, text] = known[name];
  return new EtcdError(code, `etcdserver: ${text}`);
}
