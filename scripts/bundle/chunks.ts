import type { CodeSplittingGroup } from "rolldown";

// Left alone, the bundler makes a file for each set of importers, and each file takes a block of a disk.

/**
 * The chunks that the main entry point loads when one of their functions is first called, although it imports
 * them statically. `metricsOf` and `replicated` cannot await their code. The others have the code of a replica,
 * which an application does not need if its member has a thread of its own.
 */
export const loadedOnCall: readonly string[] = ["measure", "runtime", "wal", "typed", "node"];

/** Code that is mostly loaded together. */
export const commonJsChunks: readonly CodeSplittingGroup[] = chunksOf({
  // Scripts call `quorate put` in loops, so the little that a client needs of a package stands apart.
  errors:
    /packages\/(core\/src\/(errors|given|ignore-error|presentation|shown|text)|wire\/src\/shape)\./,
  core: /packages\/core\/src\//,
  // The simulator of the core alone.
  "sim-stage":
    /packages\/sim\/src\/(engine|checking|checkers|behaviour|plan|stage|world|scenarios)\//,
  wire: /packages\/wire\/src\//,
  // The chunks called "guest" have what the application's thread needs of a package beside a member's thread.
  "wal-guest": /packages\/wal\/src\/(files\/|snapshots\/(open|disk-store)|log\/remnants)/,
  wal: /packages\/wal\/src\/(index|testing\/memory-disk)\./,
  // Small modules that import next to nothing.
  small:
    /\/(time\/(all-ended|scope|context)|call-queue|line|sequence-window|network\/names|model\/keys|inner\/version)\./,
  "peer-texts": /runtime\/src\/api\/peer-texts\./,
  // Those of them that `quorate put` does without.
  limits: /\/(model\/limits|api\/(duration|version))\./,
  "runtime-clients":
    /\/runtime\/src\/(api\/(finding|state-machine)|options\/schema|time\/(alerts|guarded|wait-queue))\./,
  "runtime-guest":
    /packages\/(runtime\/src\/((api|inner|options|time|queues|explain|sessions|observe)\/(?!parts)|loop\/forwarding-replica|members\/calls|base\/events|versions\/words|network\/(peer-book|link-probe|contacts)|leadership\/leader-work)|forming\/src\/(backup\/(target|watch-file)|state-name|departure-time))/,
  runtime: /packages\/(runtime|forming)\/src\/index\./,
  // Apart from all that needs Node.js, since the simulator runs the store in browsers too.
  "store-front":
    /packages\/(store\/src\/(model\/|group\/activities|watches\/(budget|queue))|coordinate\/src\/(?!assembly|index|link|remote))/,
  store: /packages\/((store|coordinate)\/src\/|typed\/src\/values\/)/,
  typed: /packages\/(typed\/src\/|server\/src\/typed\/options\.)/,
  // What a server of HTTP needs of the adapters, and then what a client needs.
  "node-http": /node\/src\/(addresses\/rebinding|tls\/common-name)/,
  "node-clients":
    /node\/src\/(addresses\/(?!address|free|reachability)|tls\/(pem|certificate-problem)|system\/variables)/,
  address: /node\/src\/addresses\/address\./,
  "node-store": /node\/src\/(platform\/(store|jobs)|tracing\/(store-option|spans|registered))/,
  // Loaded when a store is given a tracer.
  "store-spans": /node\/src\/tracing\/store-spans/,
  // A client loads these only when it looks into a data directory.
  "node-sockets":
    /node\/src\/(disk\/(data-directory|member-sockets|temporary-directory)|addresses\/reachability)/,
  "node-guest":
    /packages\/node\/src\/(system\/|tls\/|network\/tcp|tracing\/|thread\/(exit|signals|linked-thread)|disk\/(disk|claim|directory-listener)|forming\/(before-start|platforms|unused-|variables)|replica\/(protection|propose-once|open-session|while-leader)|platform\/structured|backup\/proxies)/,
  node: /packages\/node\/src\/(?!index|addresses\/free-ports|host\/|recovery\/store-summary)/,
  // Loaded when a group on hosts is saved or restored, which the command does without the code of hosts.
  "group-files":
    /node\/src\/(host\/(backup-calls|save-files|restore-files)|recovery\/store-summary)/,
  // What both a host and the overview of a single group need.
  load: /packages\/runtime\/src\/observe\//,
  // Loaded when `startHost` is called.
  host: /packages\/(host\/src\/|node\/src\/host\/(?!group-backups))/,
  // The main entry point needs these, and must not load HTTP for them.
  "before-http":
    /client\/src\/(?!typed)\w+\/(loopback|relay|user|tls|renewal|connect|dir)\.|server\/src\/http\/.*tokens\./,
  overview: /packages\/server\/src\/overview\//,
  client: /packages\/client\/src\/(index|(calls|api)\/(?!directory|store\/(?!result)))/,
  "store-client": /packages\/client\/src\/(api\/)?store\/(?!connect)/,
  http: /packages\/server\/src\/(http|operation|mount|hosts)\//,
  handler: /packages\/server\/src\/typed\//,
  metrics: /packages\/server\/src\/metrics\/(?!measure|node)/,
  measure: /packages\/server\/src\/metrics\/measure\./,
  shell:
    /\/commander\/|cli\/src\/(shell\/(?!address|data|files|help|native|error-text|near|status-hint)|keys\/(single|arguments|lines|with))/,
  "group-commands":
    /cli\/src\/(group\/|shell\/(?!error-text|files|near|status-hint)|campaigns\/settings)/,
  "key-commands": /cli\/src\/keys\//,
  "oversight-commands": /cli\/src\/oversight\//,
  // `--help` loads what describes these commands, but not the simulator.
  "sim-options": /cli\/src\/(sim|flight)\/(commands|check-settings)\./,
  "node-commands": /cli\/src\/(storage\/|dashboard\/|serve\/secret-command)/,
  server: /packages\/server\/src\/index\./,
});

/** In the ES modules, each library stands apart, so that a bundler can leave it out as a whole. */
export const moduleChunks: readonly CodeSplittingGroup[] = chunksOf({
  croner: /node_modules\/croner\//,
  jose: /node_modules\/jose\//,
  protobuf: /node_modules\/@bufbuild\//,
  prometheus: /node_modules\/@prometheus-io\//,
});

/** Declarations. Those that need the types of Node.js stay apart from those that do not. */
export const typeChunks: readonly CodeSplittingGroup[] = chunksOf({
  "core.d": /packages\/core\/src\//,
  "runtime.d": /packages\/(wire|wal|runtime|forming)\/src\//,
  "client.d": /packages\/client\/src\/calls\/client\./,
  "node.d":
    /packages\/(typed|host|store|coordinate|node)\/src\/|packages\/app\/src\/(open-store|start\/options)\./,
});

/** Each chunk gets the modules whose paths match, and all that they import, unless one above has them. */
function chunksOf(patterns: Readonly<Record<string, RegExp>>): readonly CodeSplittingGroup[] {
  return Object.entries(patterns).map(([name, pattern]) => ({
    name,
    test: (id: string) => pattern.test(id.replaceAll("\\", "/")),
  }));
}
