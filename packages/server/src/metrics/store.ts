import { Counter, Gauge, type Registry } from "prom-client";
import type { StoreStatus } from "@quorate/store";

const gauges: readonly (readonly [name: string, help: string, (status: StoreStatus) => number])[] =
  [
    ["format", "The format that the group uses.", ({ format }) => format.used],
    ["format_max", "The newest format that this node agrees to.", ({ format }) => format.newest],
    ["revision", "The revision of the store; 0 in format 1.", ({ revision }) => revision],
    [
      "compacted_revision",
      "The revision before which the history is gone.",
      (status) => status.compactedRevision,
    ],
    ["keys", "Number of keys.", ({ keyCount }) => keyCount],
    ["leases", "Number of leases.", ({ leaseCount }) => leaseCount],
    ["windows", "Number of open windows of rate limits.", ({ windows }) => windows?.count ?? 0],
    [
      "windows_bytes",
      "Memory that the open windows of rate limits take.",
      ({ windows }) => windows?.bytes ?? 0,
    ],
    ["watches", "Number of watches on this node.", ({ watchCount }) => watchCount],
    ["history_changes", "Changes of keys in the history.", ({ history }) => history.count],
    [
      "history_limit_changes",
      "Limit on the changes in the history.",
      ({ history }) => history.countMax,
    ],
    ["history_bytes", "Size of the history.", ({ history }) => history.bytes],
    ["history_limit_bytes", "Limit on the size of the history.", ({ history }) => history.bytesMax],
  ];

const counters: typeof gauges = [
  [
    "windows_dropped",
    "Windows of rate limits that the group has dropped before their end, for lack of memory.",
    ({ windows }) => windows?.droppedCount ?? 0,
  ],
  [
    "tolerant_calls",
    "Calls of rate limits with a tolerance that this process has made.",
    ({ tolerance }) => tolerance?.callCount ?? 0,
  ],
  [
    "tolerant_calls_at_once",
    "Calls of rate limits with a tolerance that this process has answered at once, without waiting " +
      "for the group or for the store's thread.",
    ({ tolerance }) => tolerance?.atOnceCount ?? 0,
  ],
];

/** Adds the metrics of a store, which have no values while `statusOf` knows none. */
export function addStoreMetrics(registry: Registry, statusOf: () => StoreStatus | undefined): void {
  for (const [name, help, read] of gauges) {
    const gauge: Gauge = new Gauge({
      name: `quorate_store_${name}`,
      help,
      registers: [registry],
      collect: () => {
        const status = statusOf();
        if (status === undefined) gauge.remove({});
        else gauge.set(read(status));
      },
    });
  }
  for (const [name, help, read] of counters) {
    const counter: Counter = new Counter({
      name: `quorate_store_${name}_total`,
      help,
      registers: [registry],
      collect: () => {
        const status = statusOf();
        counter.reset();
        if (status === undefined) counter.remove({});
        else counter.inc(read(status));
      },
    });
  }
}
