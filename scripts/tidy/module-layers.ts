/** The modules of each package, by the name of its folder. Each module comes with its purpose. */
export type ModuleLayers = Readonly<Record<string, Readonly<Record<string, string>>>>;

/**
 * The modules of each package that has outgrown one folder, from the ground up. A module is a folder below
 * `src/` without the folders inside it, a single file directly in `src/`, or `./` for all such files. It
 * imports only from modules above it. The name of a module and its text form a sentence.
 */
export const moduleLayers: ModuleLayers = {
  wal: {
    "files/":
      "holds the `Disk` port, and what all files share: names, headers, creation under a " +
      "temporary name, and the disk space that is reserved for a full disk.",
    "segments/":
      "encodes, writes and reads the segment files of the log and the batches in them, and recycles those files.",
    "snapshots/": "holds the files of snapshots, and `SnapshotStore`.",
    "log/":
      "holds `Wal`, which opens a log, recovers it after a crash, appends to it, reads it and inspects it.",
    "repair/": "finds damage, and rewrites a segment without it.",
    "testing/": "holds a disk in memory, and the suite that every `Disk` must pass.",
  },
  runtime: {
    "api/":
      "declares what callers see and give: `Replica`, `StateMachine`, the ports, status, events and findings.",
    "options/": "holds the defaults and the checks of options.",
    "time/":
      "holds timeouts, ticks, backoff, background tasks, alerts and asynchronous " +
      "contexts, and lengthens the intervals of an idle group.",
    "inner/":
      "declares what the packages above the runtime need of a replica beyond `api/`. They reach it with `innerOf`.",
    "queues/":
      "applies backpressure to writes, with a queue, a delay-based congestion window and a model of latency. " +
      "Replicas, sessions, threads, hosts and clients share it (`docs/internals/overload.md`).",
    "flight/": "holds the flight recorder around the core (`docs/guides/troubleshooting.md`).",
    "base/":
      "holds what every later module is built on: the events, random ids, majorities, maps that keep only " +
      "their latest entries, and the type through which a component sees the others.",
    "network/":
      "sends frames, and decides which peers are accepted, for real and simulated networks " +
      "alike. It fragments large frames, does flow control on each link, and lets " +
      "heartbeats overtake data (`docs/internals/overload.md`).",
    "state/":
      "has the only access to the state machine. It sizes the batches for `apply`, measures their " +
      "backlog, and frees the buffers of commands (`docs/internals/log.md`).",
    "snapshots/":
      "takes, sends and receives snapshots, and compacts the log (`docs/internals/log.md`).",
    "disk/":
      "writes entries in batches, reads old ones, divides the space of a small disk between log " +
      "and snapshots, and deals with a full disk (`docs/internals/log.md`).",
    "admission/":
      "does admission control: it decides whether a command enters the log, " +
      "waits or is refused (`docs/internals/overload.md`).",
    "calls/":
      "keeps pending proposals and reads, and forwards them to the leader (`docs/internals/reads.md`).",
    "sessions/":
      "deduplicates commands, so that one that is retried takes effect once (`docs/internals/reads.md`).",
    "versions/":
      "keeps a command or a format out of the log while a member does not " +
      "support it (`docs/internals/membership.md`).",
    "members/":
      "knows the members according to the log, and changes them (`docs/internals/membership.md`).",
    "witness/":
      "holds the witness, a voter without a state machine, and what its leader does for it, such as " +
      "flow control by the witness's free space (`docs/internals/witness.md`).",
    "health/":
      "measures the disk, the state machine, the event loop and the links of a voter. It decides which " +
      "voter is slow, and how long a former leader must wait before it leads again.",
    "leadership/":
      "holds the policy for which voter should lead, the transfers of leadership, " +
      "and fast failover (`docs/internals/leadership.md`).",
    "observe/": "collects facts, counters and timings for status, metrics and traces.",
    "digests/": "compares checksums of this replica's state with those of the others.",
    "explain/": "turns statuses into findings, which say what is wrong and what to do.",
    "overview/":
      "derives from a group's statuses its health, and what the next failure " +
      "would cost, for the dashboard and `quorate status`.",
    "start/":
      "makes the state machine, opens the log, and repairs it with the help of other members.",
    "loop/":
      "holds `openReplica`, the assembly of the components, and the loop with its ticks and incoming frames.",
    "testing/": "holds ports for tests, and the suites that every port must pass.",
  },
  typed: {
    "values/": "defines plain data, and copies, compares and encodes it.",
    "drafts/":
      "holds `Transaction`, whose proxies buffer a command's changes until the command has returned.",
    "machine/":
      "holds the state machine of a definition, the calls to it, " +
      "and the formats of its commands, results and snapshots.",
  },
  host: {
    "api/":
      "declares what callers see and give, such as `Host`, `Shards`, status and " +
      "the ports, and the interfaces between the modules.",
    "links/":
      "multiplexes all groups over one link to each other host, with sessions, flow control, fair queueing " +
      "and requests. It gives each copy (a group's replica on this host) its `Network`.",
    "routing/":
      "presents a group as a `Replica` on any host, through the copy here " +
      "or by a search for one elsewhere. It also has the hash of shards.",
    "catalog/":
      "records which groups exist and which hosts are to have their copies. It holds that state with its changes " +
      "and encoding, a host's member of the catalog's group, and the calls that wait for it.",
    "placement/":
      "holds the rules that balance copies and leaders across hosts, as pure functions. It also " +
      "moves a copy, and returns a leadership to the host that should have it.",
    "observe/":
      "aggregates all copies in status, findings and reports, and reports each cause once. It also " +
      "follows the start of a host, and asks whether a damaged copy is needed.",
    "copies/":
      "holds the copies on one host, with their directories, state machines " +
      "and memory, and reconciles them with the catalog.",
    "backups/": "saves a group through any host, and restores one, with streams between the hosts.",
    "open/":
      "holds `openHost`, the calls of a `Host`, and the one timer that checks on " +
      "silent hosts, moves, removals and stopped copies.",
  },
  forming: {
    "rules/":
      "decides, in pure functions, which instance founds a group, joins it, votes, may " +
      "acknowledge calls, or continues after a lost majority.",
    "backup/":
      "holds the port of a backup target and its files. It decides who may write there, saves backups, and " +
      "watches the claim that names the target's owner (`packages/forming/FORMAT.md`).",
    "lease/":
      "holds a member's side of the group's lease on its backup target: the leader's record and claims, a voter's " +
      "right to take over, and the check of the lease before every answer (`docs/internals/forming.md`).",
    "./": "holds `Instance`, which carries out the rules, and runs a new replica whenever it has to join again.",
  },
  store: {
    "model/":
      "defines keys, revisions, operations and their limits, and `RawStore`, which members and clients both offer.",
    "tree/":
      "holds a persistent ordered tree and queue, whose versions share their " +
      "memory, and divides long computations into time slices.",
    "admin/":
      "holds users, roles, alarms and notes with their changes, and decides what a user may do.",
    "state/":
      "keeps the versions of keys with their history, the memory of their values " +
      "and their implicit leases, and runs ranges and transactions on them.",
    "format/":
      "holds the table of the steps that a command can have, with the permissions and the memory that each " +
      "needs. It encodes commands, results, snapshots and the requests between members.",
    "machine/": "holds `StoreMachine`, which applies entries to the state.",
    "counters/":
      "holds the table in shared memory from which an application " +
      "reads counts without waiting (`docs/internals/store.md`).",
    "watches/": "knows who watches which keys, and what each watcher has yet to read.",
    "group/":
      "sends requests to the other members, and runs background tasks. It tracks the work that keeps this " +
      "process running, and delays a shutdown while others need this member for a majority.",
    "leases/": "renews and expires leases, and keeps the group's clock, by which keys expire.",
    "member/":
      "holds `StoreMember`, which offers all this as a `RawStore`. It also switches to a " +
      "newer format, raises revisions after a restore, queues the updates of a contended " +
      "key, and prunes expired keys (`docs/internals/store.md`).",
  },
  coordinate: {
    "front/":
      "holds the calls of a `Store` over any `RawStore`: codecs, `update`, lists and watches to iterate, and " +
      "leases that renew themselves. The next modules share its pool of leases and its follower of a range.",
    "limits/":
      "holds counters, and rate limits that are exact or have a tolerance (`docs/internals/store.md`).",
    "mirror/":
      "holds `store.mirror`, a local cache of some keys, with the watch and the checks that keep it current.",
    "locks/":
      "builds locks, leaders and presence as queues of keys on shared " +
      "leases, and lists them in pages (`docs/guides/locks.md`).",
    "jobs/":
      "holds `schedule`, whose processes vote on when a job is due and claim " +
      "each run, and the status and the controls of jobs.",
    "facade/": "holds `Store`, which offers all these calls as one object.",
    "assembly/":
      "puts a member of the store, its replica and the `Store` over them together from ports.",
    "link/":
      "holds `Link`, which carries calls in both directions between two threads, with flow " +
      "control, in one batch for each iteration of the event loop.",
    "remote/":
      "runs a member on a thread of its own. It holds the protocol on a link, the member's side, and the " +
      "proxies for the member on the application's side (`docs/internals/store.md`).",
  },
  // The modules from `plan/` to `explore/` run the core alone, and those in `whole/` run whole replicas.
  sim: {
    "engine/":
      "holds what both levels run on: seeded random numbers, the queue of events, " +
      "the hash of a run, the shrinking of a failing run, and what a missed bound on time means.",
    "checking/": "defines what a checker is, and how the steps of nodes reach it.",
    "checkers/":
      "holds the checkers of the invariants, one in each file (`docs/internals/invariants.md`).",
    "behaviour/":
      "checks other rules: whom a node answers, when it campaigns, and when it stops leading.",
    "plan/":
      "holds the parameters that a seed decides before a run, and what a range of runs must cover.",
    "stage/":
      "holds nodes with their hosts and disks, and the steps that they take. Nothing here is left to chance.",
    "world/": "chooses the steps, through the network, clients, faults and an operator.",
    "scenarios/": "parses, plays and shrinks runs that are written as text.",
    "traces/": "writes a run as JSON lines.",
    "tla/": "writes a run as a trace for TLC.",
    "explore/": "searches the states of small groups exhaustively.",
    "history/": "holds the checker of linearizability, with its models and formats.",
    "whole/plan/": "holds plans and coverage, and derives the options of a replica from a plan.",
    "whole/ports/": "simulates time, clocks, disks and the network.",
    "whole/apps/": "defines what a simulated service is, and holds the built-in key-value store.",
    "whole/checkers/": "checks frames, applied commands, configurations and the outcomes of calls.",
    "whole/decisions/": "describes the calls, faults and delays of a run, as values and as text.",
    "whole/computers/": "simulates a machine, and the processes that run on it.",
    "whole/world/": "brings hosts, callers and operators together, and carries out decisions.",
    "whole/faults/": "chooses those decisions at random.",
    "whole/checks/":
      "examines a world from outside: its liveness, its statuses and findings, and what its disks hold.",
    "whole/store/model/":
      "holds a naive reference model of the store, and the record of its states along the log.",
    "whole/store/checkers/": "checks reads, writes, watches, leases and the format.",
    "whole/store/clients/":
      "holds a `RawStore` whose calls are checked, and the workloads that use it.",
    "whole/store/":
      "runs a member of the store in each process, and says what a healed store must achieve.",
    "whole/scripted/": "shrinks runs that are a few episodes, and handles their scenarios as text.",
    "whole/state-machines/":
      "runs slow, hanging and failing state machines for `simulateApp`, and says what a group must achieve meanwhile.",
    "whole/": "takes a run from its start to its verdict, and shrinks it.",
  },
  node: {
    "system/":
      "holds the clock, randomness, memory, errors of the operating " +
      "system and watched files, and knows which processes have ended.",
    "addresses/":
      "parses addresses, looks up names, finds out whether anything listens, and guards against DNS rebinding.",
    "tls/": "holds certificates and keys, and knows which nodes they identify.",
    "network/":
      "holds the `Network` port over TCP, which dials, accepts, performs the handshake and queues frames.",
    "disk/":
      "holds the `Disk` port over files, and decides which thread makes its calls. " +
      "It also has the lock of a data directory, the modes and owners of its files, and the sockets of members in it.",
    "tracing/": "makes spans for OpenTelemetry.",
    "replica/":
      "joins the runtime with these adapters, in a member with a " +
      "fixed id and in `openSession`, and warns about a replica.",
    "recovery/": "inspects, recovers and restores data directories in which no replica runs.",
    "thread/":
      "holds a worker thread with a `Link` to it, the threads for its " +
      "files, and the last steps of a process that exits or gets a signal.",
    "backup/": "offers a directory and S3 as targets for backups (`packages/forming/FORMAT.md`).",
    "forming/": "holds an instance of a group that forms itself, with discovery and its port.",
    "platform/":
      "joins the store, jobs and typed state with these adapters, in `storePlatform` " +
      "and `replicated`, and computes the times of cron expressions.",
    "logins/":
      "holds `Logins`, which checks the passwords and tokens of " +
      "the store's users for every server in front of the store.",
    "host/":
      "starts a host of many groups with these adapters, and holds the directories of its logs and the files of its backups.",
  },
  client: {
    "api/":
      "declares what clients and servers agree on: paths, headers, limits, answers and errors.",
    "api/store/": "encodes ranges, transactions and the events of watches as queries and JSON.",
    "calls/":
      "holds the client, with its choice of endpoints, its retries and " +
      "hedged requests, its batches and its sessions.",
    "store/":
      "holds `connectStore`, a `RawStore` over that client, with its lists and its watches on a few streams.",
    "typed/":
      "holds `connect`, the client of typed state, with its transport over `fetch` and its live queries.",
  },
  // Services know nothing of the transport, so gRPC and JSON share them.
  etcd: {
    "proto/":
      "holds the messages and services that `node scripts/generate.ts` makes from `packages/etcd/proto`.",
    "api/":
      "declares what services are made from and what they offer. It " +
      "also has the errors of etcd, and bytes and ids in both forms.",
    "cluster/": "holds the ids of the group and its members, and the service `Cluster`.",
    "auth/": "authenticates callers, and holds JSON Web Tokens and the service `Auth`.",
    "kv/": "holds the service `KV`.",
    "watch/": "holds the service `Watch`.",
    "lease/": "holds the service `Lease`.",
    "concurrency/": "holds the services `Lock` and `Election`.",
    "bolt/": "reads and writes files in the format of bbolt.",
    "backup/": "turns the store into etcd's snapshot and back, and computes its hashes.",
    "maintenance/": "holds the quota, automatic compaction, and the service `Maintenance`.",
    "calls/":
      "holds what gRPC and JSON share: the table of methods, the life of a call, who is refused, and long answers.",
    "http2/":
      "holds the server's side of HTTP/2: frames, compressed headers, flow control, and limits on floods.",
    "grpc/": "serves calls over HTTP/2.",
    "gateway/": "serves calls as JSON, and the pages about health.",
    "listeners/": "handles TLS, tells the protocols apart, and limits connections.",
    "server.ts": "holds `createEtcdServer`, which puts all these together.",
    "testing/": "lets fuzzers feed a listener with bytes, without sockets.",
  },
  server: {
    "packed-page.ts": "holds the files of the dashboard, as one text.",
    "overview/":
      "holds `GroupOverview`, which keeps each member's recent load " +
      "and events, and gathers all members' reports for viewers.",
    "hosts/": "gathers the reports of all hosts for viewers, and those about one group.",
    "jobs/":
      "answers with lists of jobs and locks, carries out actions on jobs, and scans jobs for findings and metrics.",
    "page/": "holds the files of the dashboard, and their compression.",
    "http/admission/":
      "controls access, through listeners, tokens, logins, limits on connections, and rate limits.",
    "http/":
      "holds the HTTP server, which turns a request into a call of the replica, and the result into an answer.",
    "operation/":
      "holds the server through which a host, or a replica with any state machine, is operated, and its streamed backups.",
    "mount/":
      "holds `createDashboard`, the page in an application's server. It decides " +
      "who may ask, and passes requests on through the store or the host.",
    "typed/":
      "holds the handler of typed state, which checks the calls of remote clients, and streams their live queries.",
    "metrics/":
      "collects the metrics of a node, a host, or the calls of an application, and gives them to Prometheus's client, to OpenTelemetry, or as a text.",
  },
  app: {
    "start/":
      "holds the options of `openStore`, and runs the member that they describe on the current thread.",
    "scripts/":
      "serves scripts inside an instance. It holds a member's socket, decides who " +
      "counts as a script, and has the script's client (`docs/guides/deploy.md`).",
    "replica/":
      "holds `startReplica`, which adds the socket for the " +
      "command `quorate`, and access for the dashboard.",
    "typed/": "holds `replicated`, which adds the handler for remote clients.",
    "sqlite/":
      "holds `replicatedSqlite`: the rules for SQL, the files of a database, and its state machine (`docs/internals/sqlite.md`).",
    "host/": "holds `startHost`, which adds the socket for the command `quorate`.",
    "thread/":
      "runs the member on a thread of its own. It holds that thread's program, and the " +
      "options, observers and viewers that cross to it (`docs/internals/store.md`).",
    "./":
      "holds `schedule`, `defaultStore`, `openStore` and `metricsOf`, what all loaded instances of the library " +
      "in a process share, and the entries of `quorate` that have no package of their own.",
    "limiters/":
      "holds stores for the rate limiters of frameworks: an adapter for each, the windows that they share, and " +
      "a circuit breaker for a group that is out of reach (`docs/guides/counters.md`).",
    "test-group/":
      "holds `testGroup`: processes and their faults (`instances.ts`), when time moves " +
      "(`driver.ts`) and how far (`skip.ts`), and what the user's code waits for (`callers.ts`).",
  },
  cli: {
    "shell/": "holds what commands share: options, help, output and exit statuses.",
    "logging/": "writes the log lines of a running node.",
    "group/":
      "holds the commands `status`, `member`, `group`, `transfer` and `forget-leader`, and the client of a host.",
    "keys/": "holds the commands `put`, `get`, `delete`, `list`, `watch`, `txn` and `compact`.",
    "oversight/": "holds the commands `jobs`, `locks`, `leaders`, `presence` and `leases`.",
    "locks/":
      "holds the commands `lock` and `lead`, and the process that ends the program which they run.",
    "storage/": "holds the commands `log`, `snapshot` and `recover`.",
    "dashboard/": "holds the command `dashboard`, and serves the page for `--open`.",
    "flight/": "holds the commands `flight-record` and `replay`.",
    "serve/": "runs a node with its listeners, and holds the command `serve`.",
    "etcd/": "holds the command `etcd`, which starts such a node from the flags of etcd.",
    "local/": "holds the command `local`.",
    "campaigns/":
      "runs campaigns of simulations on worker threads, and writes their reports and files.",
    "sim/": "holds the commands `sim` and `check`.",
    "command-line.ts": "chooses which command to load.",
    "run-process.ts": "handles the streams and the exit of the process.",
  },
  // The modules from `runs/` to `sandbox/` run in a worker.
  dashboard: {
    "scene/": "holds `Scene`, a group at one moment, and what follows from it.",
    "runs/":
      "holds `Run`, which has a scene after each step, and names the rule of Raft behind a step.",
    "stories/": "holds scenarios of the simulator, with comments that narrate them.",
    "records/":
      "holds the runs that cannot be changed: flight records, and simulations of whole replicas.",
    "sandbox/":
      "holds the runs of the core that can be changed at any step, and the autopilot that carries them on.",
    "parts/": "holds the map and the logs, which draw any scene.",
    "player/": "holds the timeline, and all else around a run.",
    "live/calls/": "holds the requests and streams to the serving node, and the token.",
    "live/keys/": "browses the store by folders, and edits it.",
    "live/coordination/": "shows jobs with their runs, and locks, leaders, presence and leases.",
    "live/":
      "turns a node's updates into the overview, scenes, charts and a verdict, and offers operations on the group.",
    "shell/": "handles addresses, files and navigation.",
  },
};

/** The files directly in `src/` that other packages import. They may import from every module. */
export const entryFiles: readonly string[] = [
  "index.ts",
  "internal.ts",
  "connect.ts",
  "testing.ts",
  "main.ts",
  "main.tsx",
  "worker.ts",
];

/**
 * The only imports that may go against the order of modules, or close a circle, by the file that makes them.
 * Each must be an `import type`. The components of a replica call one another and their loop in all directions.
 * They do so through the class `Components`, whose type lets an editor go straight to the method that is called.
 */
export const typesAgainstOrder: Readonly<Record<string, string>> = {
  "packages/runtime/src/base/components.ts": "packages/runtime/src/loop/components.ts",
  "packages/runtime/src/loop/components.ts": "packages/runtime/src/loop/loop.ts",
};
