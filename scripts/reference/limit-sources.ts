/**
 * Where the code defines each limit of `docs/reference/limits.md`: by the file below `packages/`, the name of
 * the row, and the code that stands before the number.
 */
export const limitSources: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "cli/src/storage/group-snapshots.ts": {
    "Groups that `--all` saves or restores at a time": "parallelCountMax",
  },
  "client/src/api/batch.ts": {
    "Requests in a batch": "batchCountMax",
  },
  "client/src/api/limits.ts": {
    "Size of a value in `PUT /v1/kv/{key}`": "valueBytesMax",
    "JSON body of a request to the store": "jsonBytesMax",
  },
  "client/src/api/store/key-range.ts": {
    "Time for which a streamed list waits for its reader": "listIdleMsMax",
  },
  "client/src/api/store/watch-list.ts": {
    "Watches on one stream": "watchCountMax",
  },
  "client/src/api/typed.ts": {
    "Live queries of a client": "watchCountMax",
  },
  "client/src/store/watches.ts": {
    "Watches of a client": "watchCountMax",
    "Memory for the changes of a client's watches": "budgetBytesMax",
  },
  "coordinate/src/front/json-loss.ts": {
    "Depth of a value in JSON": "jsonDepthMax",
  },
  "coordinate/src/front/update-queue.ts": {
    "Waiting calls of `update` for one key": "updateCountMax",
  },
  "coordinate/src/jobs/expression.ts": {
    "Characters in a cron expression": "cronLengthMax",
  },
  "coordinate/src/jobs/records.ts": {
    "Requested runs that wait": "requestCountMax",
    "Characters recorded of a job's last result or error": "recordedLengthMax",
  },
  "coordinate/src/locks/claims.ts": {
    "Length of the name of a lock, a leader or a presence": "nameBytesMax",
    "Calls of one store that wait for a lock": "waitingCountMax",
  },
  "coordinate/src/mirror/checker.ts": {
    "Mirrors of a store": "mirrorCountMax",
  },
  "forming/src/backup/claims.ts": {
    "Backups of replaced groups that a target keeps": "keptBackupCountMax",
  },
  "forming/src/rules/limits.ts": {
    "Members of a group that forms itself": "instanceCountMax",
  },
  "host/src/catalog/state.ts": {
    "Shards under one name": "shardCountMax",
    "Length of the name of a group on hosts": "nameBytesMax",
  },
  "node/src/disk/flight-files.ts": {
    "Flight records kept in the data directory": "flightFileCountMax",
  },
  "node/src/logins/password-thread.ts": {
    "Logins that wait for their password check": "passwordQueueCountMax",
  },
  "node/src/system/process-memory.ts": {
    "Allowance for the process": "baseBytes",
    "Allowance for the store's thread": "threadBytes",
    "Part of the heap that is kept free of keys": "workingBytes",
  },
  "node/src/system/watched-files.ts": {
    "Size of a token file or certificate file": "fileBytesMax",
  },
  "runtime/src/options/replica.ts": {
    "Size of one write": "commandBytesDefault",
  },
  "runtime/src/queues/call-queue.ts": { "Writes that wait in a store or a client": "costBytesMax" },
  "runtime/src/sessions/limits.ts": {
    "Length of an idempotency key": "onceKeyBytesMax",
    "Idempotency keys and sessions together": "sessionCountMax",
    "All remembered results together": "resultBytesMax",
    "Remembered results of one session": "sessionResultCountMax",
    "Size of the remembered results of one session": "sessionResultBytesMax",
  },
  "server/src/http/admission/connections.ts": {
    "Connections from one address": "limits.connectionsPerClientMax",
    "Connections in total": "limits.connectionCountMax",
  },
  "server/src/http/admission/control.ts": {
    "Requests per second from one address": "perSecond",
    "Requests in progress": "limits.requestCountMax",
  },
  "server/src/http/admission/tokens.ts": {
    "Tokens in a token file": "tokenCountMax",
  },
  "server/src/http/group-answers.ts": {
    "Body of an administrative request": "adminBytesMax",
  },
  "server/src/http/base-server.ts": {
    "Size of a request's headers": "options.headBytesMax",
    "Time until an idle connection is closed": "options.idleTimeoutMs",
    "Time for the TLS handshake, and again for the headers": "options.headTimeoutMs",
    "Time for a whole request to arrive": "options.requestTimeoutMs",
  },
  "server/src/http/service.ts": {
    "Downloads of snapshots and flight records in progress": "options.snapshotCountMax",
  },
  "server/src/http/watches.ts": {
    "Watches from one address": "watchesPerClientMax",
    "Watches in total": "watchCountMax",
  },
  "server/src/operation/host-service.ts": {
    "Backups and restores that commands may have in progress at one host": "transferCountMax",
  },
  "server/src/typed/streams.ts": {
    "Live queries of a handler": "queryCountMax",
  },
  "server/src/typed/values.ts": {
    "Body of a request to a handler": "bodyBytesMax",
    "Depth of the arguments of a call": "depthMax",
    "Factor by which repeated objects may enlarge the arguments": "growthMax",
    "Numeric keys of a `Map` or a `Set` that have the same hash, in one call": "countMax",
  },
  "server/src/http/backlog.ts": {
    "Answers that wait for one stream": "one",
    "Answers that wait for all streams of a handler": "all",
  },
  "client/src/typed/watch-streams.ts": {
    "Connections for the live queries of a client": "max",
  },
  "client/src/typed/watch-stream.ts": {
    "Silence after which a live query goes to another member": "silenceMs",
  },
  "store/src/member/parts.ts": {
    "Smallest reserve for locks, leaders and jobs": "reserveBytesMin",
    "Largest reserve for locks, leaders and jobs": "reserveBytesMax",
  },
  "runtime/src/sessions/once.ts": {
    "Longest time for which an idempotency key is remembered": "onceTtlMs",
  },
  "runtime/src/sessions/key-guard.ts": {
    "Shortest time for which an idempotency key is remembered": "recentMs",
    "Idempotency keys and sessions used within a minute": "recentCountMax",
  },
  "store/src/model/limits.ts": {
    "Length of a key": "keyBytesMax",
    "Size of a value": "storedValueBytesMax",
    "Conditions in a transaction, or steps in a branch": "operationCountMax",
    "Conditions and steps in a whole transaction": "operationTotalMax",
    "Results of a transaction": "resultBytesMax",
    "Longest TTL": "ttlMsMax",
    "Users and roles together": "adminBytesMax",
  },
  "store/src/watches/hub.ts": {
    "Watches of a member": "watchCountMax",
    "Memory for the changes of a member's watches": "budgetBytesMax",
  },
  "store/src/watches/queue.ts": {
    "Changes of a revision that a watch gets even beyond that memory": "grantedCountMax",
  },
  "typed/src/machine/result.ts": {
    "Result of a command of typed state": "resultBytesMax",
  },
};
