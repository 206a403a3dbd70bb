import type { StoreStatus } from "@quorate/store";
import { type FigureMetric, gauge } from "./metric.ts";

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

/** The metrics of a member's store. */
export const storeMetrics: readonly FigureMetric<StoreStatus>[] = [
  ...gauges.map(([name, help, read]) =>
    gauge<StoreStatus>(`quorate_store_${name}`, help, [], (status) => [[read(status)]]),
  ),
  {
    ...counter(
      "windows_dropped",
      "Windows of rate limits that the group has dropped before their end, for lack of memory.",
      ({ windows }) => windows?.droppedCount ?? 0,
    ),
    // Every member has the count of the whole group.
    aggregator: "max",
  },
  counter(
    "tolerant_calls",
    "Calls of rate limits with a tolerance that this process has made.",
    ({ tolerance }) => tolerance?.callCount ?? 0,
  ),
  counter(
    "tolerant_calls_at_once",
    "Calls of rate limits with a tolerance that this process has answered at once, without waiting " +
      "for the group or for the store's thread.",
    ({ tolerance }) => tolerance?.atOnceCount ?? 0,
  ),
];

function counter(
  what: string,
  help: string,
  read: (status: StoreStatus) => number,
): FigureMetric<StoreStatus> {
  const name = `quorate_store_${what}_total`;
  return { name, type: "counter", help, labels: [], read: (status) => [[read(status)]] };
}
