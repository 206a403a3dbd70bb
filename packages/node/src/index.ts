// What other packages of this repository use. What users may import is in packages/app/src/index.ts.
export { type Address, formatAddress, isPeerAddress, parseAddress } from "./addresses/address.ts";
export { connectionFailure } from "./addresses/connection-failure.ts";
export { refuseExposure } from "./addresses/exposure.ts";
export { freePorts, freeRange } from "./addresses/free-ports.ts";
export { isLoopback } from "./addresses/loopback.ts";
export { newLookup } from "./addresses/name-lookup.ts";
export { isAtLoopback, siteNameIn } from "./addresses/rebinding.ts";
export { currentProxies, type Proxies } from "./backup/proxies.ts";
export { parseS3Place } from "./backup/s3.ts";
export { defaultDataDir, numberedFoldersIn } from "./disk/data-directory.ts";
export {
  type DirectoryHolder,
  type DirectoryLock,
  findHolder,
  lockDirectory,
} from "./disk/directory-lock.ts";
export { NodeDisk, openDataDirectory, openDirectory, openNodeDisk } from "./disk/disk.ts";
export { hideFromGit } from "./disk/git-ignore.ts";
export { type FlightRecordResult, writeFlightRecord } from "./disk/flight-files.ts";
export { connectInDirectory, listenInDirectory, type MemberSocket } from "./disk/member-sockets.ts";
export { privateFileMode, writePrivateFile } from "./disk/private-files.ts";
export { orTemporary, temporaryFor } from "./disk/temporary-directory.ts";
export { askInDirectory, type ControlReport, decodeControlAnswer } from "./forming/control.ts";
export type { DiscoverOptions, InstanceStartOptions } from "./forming/options.ts";
export { type StartedInstance, startInstance } from "./forming/start.ts";
export { checkInstanceOptions, claimFolder, discovers } from "./forming/before-start.ts";
export { isEviction, leaveAtSignals } from "./thread/signals.ts";
export { type ClaimedDirectory, claimDirectory } from "./disk/claim.ts";
export { leaveAtExit } from "./thread/exit.ts";
export { leaveThreadPool } from "./thread/file-threads.ts";
export { linkToParent } from "./thread/inside.ts";
export { startWorker, threadSettings } from "./thread/settings.ts";
export { LinkedThread } from "./thread/linked-thread.ts";
export { givenIn, type OptionNames, warnOfUnusedOptions } from "./forming/unused-options.ts";
export {
  fixedMemberVariables,
  variablesFor,
  variableUse,
  warnOfUnreadVariables,
  warnOfUnusedVariables,
} from "./forming/unused-variables.ts";
export { discoverOptionsIn, noBackups, secretIn } from "./forming/variables.ts";
export { checkLocalOffPlatform, isUndeployed, platformOf } from "./forming/platforms.ts";
export { backUpGroup, recoverGroups, restoreGroup } from "./host/group-backups.ts";
export type {
  HostOptions,
  RecoveredGroup,
  RecoverGroupsOptions,
  RestoreGroupOptions,
} from "./host/options.ts";
export {
  findGroupFiles,
  readBackupFolder,
  restoreGroupFiles,
  type SavedGroup,
  savedGroupOf,
} from "./host/restore-files.ts";
export { isFolderPath, saveGroupFiles } from "./host/save-files.ts";
export type { HostBackups } from "@quorate/host";
export { startBareHost } from "./host/open.ts";
export { Logins } from "./logins/logins.ts";
export { parseLoginToken } from "./logins/tokens.ts";
export { checkWelcome, readRefusal, type RefusedConnection } from "./network/handshake.ts";
export { incarnationAt } from "./network/incarnation-probe.ts";
export { awaitInvitation } from "./network/invitation.ts";
export { parsePeerAddress, type TcpLimits, type TcpNetworkOptions } from "./network/options.ts";
export { TcpNetwork } from "./network/tcp.ts";
export { jobPlatform } from "./platform/jobs.ts";
export { memberProcesses } from "./platform/processes.ts";
export { openMemberFolder } from "./disk/machine-folder.ts";
export { isGone } from "./disk/snapshot-file.ts";
export { replicated, typedPlatform } from "./platform/replicated.ts";
export { guestStore, storePlatform } from "./platform/store.ts";
export {
  inspectDataDir,
  type InspectedDataDir,
  type LoggedMembers,
  verifyDataDir,
} from "./recovery/inspect-data-dir.ts";
export { type LineageStep, parseLineage } from "./recovery/lineage.ts";
export type { LogTrail } from "./recovery/log-trail.ts";
export {
  planRecovery,
  type RecoverOptions,
  type RecoveryPlan,
  type Survivor,
  type SurvivorElsewhere,
} from "./recovery/plan.ts";
export { type Recovered, recoverReplica } from "./recovery/recover-replica.ts";
export {
  type Restored,
  type RestoreOptions,
  restoreSnapshot,
} from "./recovery/restore-snapshot.ts";
export { backUpReplica } from "./recovery/back-up-replica.ts";
export { seedDataDir, type SeedOptions } from "./recovery/seed-data-dir.ts";
export {
  type ArchivedMember,
  openSnapshotArchive,
  type SnapshotArchive,
  type SnapshotInfo,
} from "./recovery/snapshot-archive.ts";
export { summarizeStore } from "./recovery/store-summary.ts";
export { openSession, type SessionOptions } from "./replica/open-session.ts";
export { proposeOnce } from "./replica/propose-once.ts";
export { whileLeader } from "./replica/while-leader.ts";
export {
  DirectoryListener,
  hostLabel,
  replicaLabel,
  type SocketServer,
} from "./disk/directory-listener.ts";
export type { AnyStartOptions, StartOptions, WitnessStartOptions } from "./replica/options.ts";
export { openInDirectory, startMember, withinProcess } from "./replica/start.ts";
export { memberSecretsOf, memberTlsOf } from "./replica/protection.ts";
export { refuseWitness } from "./replica/validate.ts";
export { ReplicaWarnings } from "./replica/warnings.ts";
export { GuestClock, NodeClock } from "./system/clock.ts";
export { nextIteration, UnfakedClock } from "./system/unfaked-clock.ts";
export { handOverTo } from "./network/http-handover.ts";
export { version } from "@quorate/runtime";
export { captureContext } from "./system/context.ts";
export { isBun, isDeno, warnOfWeakSync } from "./system/host.ts";
export {
  hostName,
  networkInterfaces,
  openFileCountMax,
  temporaryDirectory,
} from "./system/machine.ts";
export { shellWord } from "./system/shell-word.ts";
export { storageError } from "./system/storage-error.ts";
export { systemCode } from "./system/system-code.ts";
export { unlessRefused } from "./system/unless-refused.ts";
export { machineUptime } from "./system/uptime.ts";
export { localProcesses } from "./system/local-processes.ts";
export { isUnused } from "./system/process-table.ts";
export { heapBytesMax, storeObjectBytesMax } from "./system/process-memory.ts";
export { NodeRandom } from "./system/random.ts";
export {
  booleanOf,
  environmentVariable,
  type VariableName,
  warnOfSetting,
  prepareVariables,
  restoreVariables,
} from "./system/variables.ts";
export { guardedListener, printWarning, type Warn, warnThrough } from "./system/warnings.ts";
export { reloadFiles, WatchedFiles } from "./system/watched-files.ts";
export { certificateProblem, lacksTls } from "./tls/certificate-problem.ts";
export { commonNameOf } from "./tls/common-name.ts";
export {
  type PemSource,
  type TlsChange,
  TlsCredentials,
  type TlsSource,
} from "./tls/credentials.ts";
export { der, newCertificate } from "./tls/new-certificate.ts";
export { peerName, urisOf } from "./tls/peer-certificate.ts";
export type { PeerTlsOptions } from "./tls/peers.ts";
export { newSecret } from "./tls/secret.ts";
export { secretsIn } from "./tls/secret-text.ts";
export { certificatesOf, type Pem, privateKeyOf, usablePem } from "./tls/pem.ts";
export {
  registeredTracer,
  type RegisteredTracer,
  type TraceHeaders,
  untraced,
} from "./tracing/registered-tracer.ts";
export type { Span, Tracer } from "./tracing/spans.ts";
export { checkTracer, loadSpanHook, type TracingOptions } from "./tracing/store-option.ts";
export { withTracing } from "./tracing/tracing.ts";
export { structured } from "./platform/structured.ts";
