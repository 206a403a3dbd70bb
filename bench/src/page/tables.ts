/**
 * A row has its label, and says where its figures are: the word of a step, a slash, and a text that is in the
 * name of just one figure of that step.
 */
export type Row = readonly [label: string, ...figures: string[]];

/** A table of a page. */
export interface Table {
  /** The titles of the labels and of the figures. */
  readonly head: readonly string[];
  /** Whether a column follows for each peer of the first row, with the ratio to that peer. */
  readonly hasRatios?: boolean;
  /** Whether the ranges are left out. */
  readonly isBrief?: boolean;
  readonly rows: readonly Row[];
}

function beside(title: string, rows: readonly Row[], own = "Quorate"): Table {
  return { head: [title, own], hasRatios: true, rows };
}

/** A row with a figure for each of `columns`, which takes the place of the `*` in `figure`. */
function across(columns: readonly string[]): (label: string, figure: string) => Row {
  return (label, figure) => [label, ...columns.map((column) => figure.replace("*", column))];
}

const sizes = ["3 voters", "5 voters", "7 voters"];
const loads = ["a lone client", "64 clients", "1024 clients"];
const bySize = across(sizes);
const byLoad = across(loads);
const bySystem = across(["overload/store,leader,2x", "overload/etcd,leader,2x"]);
const byLayout = across(["zones/zones,store", "zones/regions,store"]);

const smallWrites: Row = ["256 clients, 16 B", "peers/256 clients, 16 B"];
const largeWrites: Row = ["256 clients, 4 KiB", "peers/256 clients, 4096 B"];
const loneWrite: Row = ["one client, 16 B", "peers/lone write, 16 B, 3 voters, median"];
const limits: Row = ["exact rate limits", "redis/known visitors"];
const locks: Row = ["locks, taken and released", "redis/locks, taken"];

/** The pages that have markers, by their paths from the root. */
export const pages: readonly string[] = ["docs/performance.md", "README.md", "bench/README.md"];

/** The tables, by the names in their markers. */
export const tables: Readonly<Record<string, Table>> = {
  engine: {
    isBrief: true,
    ...beside("writes to bare replicas", [smallWrites, largeWrites, loneWrite]),
  },
  calls: {
    isBrief: true,
    ...beside("an application's calls", [
      limits,
      locks,
      [
        "one rate limit with [a tolerance](docs/guides/counters.md#make-a-limit-fast)",
        "requests/three instances: median wait",
      ],
    ]),
  },
  peers: beside("writes", [
    smallWrites,
    ["256 clients, 256 B", "peers/256 clients, 256 B"],
    ["1,024 clients, 256 B", "peers/1024 clients, 256 B"],
    largeWrites,
    loneWrite,
    ["its 99th percentile", "peers/lone write, 16 B, 3 voters, 99th"],
    ["its median in a new process", "peers/100 lone writes, 16 B, 3 voters, median"],
  ]),
  core: beside("entries in a batch", [
    ["one of 16 B", "core/16 B, 1 per"],
    ["64 of 16 B", "core/16 B, 64 per"],
    ["64 of 256 B", "core/256 B, 64 per"],
  ]),
  voters: {
    head: ["writes of 16 B", ...sizes],
    rows: [
      bySize("256 clients", "voters/whole, *"),
      bySize("one client", "voters/*, median"),
      bySize("its 99th percentile", "voters/*, 99th"),
    ],
  },
  messages: {
    head: ["for each entry", "one client", "64 clients", "1,024 clients"],
    rows: [
      byLoad("messages", "voters/frames of the group, 3 voters, *"),
      byLoad("syncs of the leader", "voters/syncs of the leader, 3 voters, *"),
    ],
  },
  elections: {
    head: ["", ...sizes],
    rows: [bySize("median", "voters/commit, *"), bySize("99th percentile", "voters/percentile, *")],
  },
  failover: beside("the leader", [
    ["gets `kill -9`", "failover/killed → next write, 3"],
    ["the same, of 5 voters", "failover/killed → next write, 5"],
    ["the same, of 7 voters", "failover/killed → next write, 7"],
    ["shuts down gracefully", "failover/closed"],
    ["vanishes with its machine", "failover/vanished"],
  ]),
  "catch-up": beside("the follower lacks", [
    ["100,000 entries of 16 B", "catch-up/100000 entries"],
    ["a million of them", "catch-up/1000000 entries"],
    ["a snapshot of 1 GiB", "catch-up/snapshot"],
  ]),
  redis: beside("", [
    limits,
    locks,
    ["puts with a TTL", "redis/puts"],
    ["reads of different keys", "redis/reads"],
    ["one exact rate limit", "redis/one rate limit"],
    ["one lock and its release", "redis/one lock"],
    ["one read", "redis/one read"],
    ["rate limits with new keys", "redis/new visitors"],
    ["processor time of a rate limit, at 900/s", "redis/processor"],
    ["99th percentile while another instance blocks", "redis/blocks"],
  ]),
  requests: beside(
    "",
    [
      ["median wait", "requests/three instances: median wait"],
      ["its 99th percentile", "requests/three instances: 99th"],
      ["processor time of a request", "requests/three instances: processor time at 900"],
      ["the same, with six instances", "requests/six instances: processor"],
      ["bursts: 99th percentile of the wait", "requests/ten requests: 99th"],
      ["bursts: processor time", "requests/ten requests: processor"],
      ["full load: requests", "requests/three instances: requests"],
      ["full load: processor time", "requests/processor time at full"],
    ],
    "with a tolerance",
  ),
  thread: beside(
    "at a follower",
    [
      ["99th percentile while the leader blocks", "thread/blocks"],
      ["puts of 64 clients", "thread/64 clients"],
      ["one put", "thread/lone put"],
      ["one read", "thread/lone get"],
      ["one local read", "thread/local get"],
      ["memory when idle", "thread/memory"],
    ],
    "own thread",
  ),
  sqlite: beside("rows of 1 KiB", [
    ["64 callers", "sqlite/64 callers: rate"],
    ["one caller", "sqlite/one caller: rate"],
  ]),
  etcd: beside("", [
    ["puts, one client", "etcd/puts, 1 at"],
    ["puts, 256 clients", "etcd/puts, 256 at"],
    ["conditional puts, 64 clients", "etcd/conditional"],
    ["linearizable reads, 64 clients", "etcd/ranges"],
    ["from a put to its event at a follower", "etcd/event"],
    ["a member's memory with a million keys", "etcd/memory"],
  ]),
  overload: {
    head: ["at twice the link's rate, in a single trial", "Quorate", "etcd"],
    rows: [
      bySystem("successes, as a share of the link's rate", "*: succeed"),
      bySystem("puts with an unknown outcome", "*: unknown"),
      bySystem("median time of a put before", "*: before"),
      bySystem("of those that succeed meanwhile", "*: meanwhile"),
      bySystem("five seconds afterwards", "*: 5 s after"),
    ],
  },
  zones: {
    head: ["", "three zones, 2 ms apart", "three regions, 60 ms apart"],
    rows: [
      byLayout("a write at the leader", "*: leader's write"),
      byLayout("a write at a follower", "*: follower's write"),
      byLayout("a read at a follower", "*: follower's read"),
      byLayout("the pause after `kill -9` of the leader", "*: leader killed"),
      byLayout("the pause after it is cut off", "*: leader cut off"),
    ],
  },
  hosts: {
    head: ["", "one host"],
    rows: [
      ["processor time", "hosts/processor"],
      ["memory", "hosts/memory"],
      ["disk", "hosts/disk"],
      ["from its start until it serves all groups", "hosts/start"],
      ["from its death until all groups serve", "hosts/kill"],
    ],
  },
};
