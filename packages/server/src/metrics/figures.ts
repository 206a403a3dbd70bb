import type { ReplicaStatus } from "@quorate/runtime";
import { type FigureMetric, gauge } from "./metric.ts";

/** The metrics of what a replica counts and measures by itself. */
export const figureMetrics: readonly FigureMetric<ReplicaStatus>[] = [
  count("quorate_elections_started_total", "Elections started by this node.", ({ counters }) => {
    return counters.elections.started;
  }),
  count("quorate_elections_won_total", "Elections won by this node.", ({ counters }) => {
    return counters.elections.won;
  }),
  count(
    "quorate_sent_frames_total",
    "Frames sent to peers. A frame can carry several messages.",
    ({ counters }) => {
      return counters.sent.frames;
    },
  ),
  count(
    "quorate_sent_messages_total",
    "Protocol messages sent to peers.",
    ({ counters }) => counters.sent.messages,
  ),
  count("quorate_sent_bytes_total", "Bytes sent to peers.", ({ counters }) => {
    return counters.sent.bytes;
  }),
  count(
    "quorate_dropped_frames_total",
    "Frames dropped for lack of a connection or buffer space.",
    ({ counters }) => counters.sent.droppedFrames,
  ),
  count("quorate_received_frames_total", "Frames received from peers.", ({ counters }) => {
    return counters.received.frames;
  }),
  count("quorate_received_bytes_total", "Bytes received from peers.", ({ counters }) => {
    return counters.received.bytes;
  }),
  {
    name: "quorate_proposals_total",
    type: "counter",
    help: "Proposals (writes) made on this node, even if it forwarded them to the leader, by outcome.",
    labels: ["outcome"],
    read: ({ counters: { proposals } }) => [
      [proposals.applied, "applied"],
      [proposals.notApplied, "not-applied"],
      [proposals.unknown, "unknown"],
    ],
  },
  {
    name: "quorate_reads_total",
    type: "counter",
    help: "Reads made on this node, by outcome.",
    labels: ["outcome"],
    read: ({ counters: { reads } }) => [
      [reads.answered, "answered"],
      [reads.failed, "failed"],
    ],
  },
  {
    name: "quorate_snapshots_total",
    type: "counter",
    help: "Snapshots, by outcome.",
    labels: ["what"],
    read: ({ counters: { snapshots } }) => [
      [snapshots.taken, "taken"],
      [snapshots.failed, "failed"],
      [snapshots.sent, "sent"],
      [snapshots.givenUp, "given-up"],
      [snapshots.received, "received"],
      [snapshots.restored, "restored"],
    ],
  },
  gauge(
    "quorate_log_bytes",
    "Total size of the log's files, including preallocated space.",
    [],
    ({ logBytes }) => [[logBytes]],
  ),
  {
    name: "quorate_certificate_expiry_seconds",
    type: "gauge",
    aggregator: "min",
    help: "Time at which a certificate that the node uses expires, in seconds since 1970.",
    labels: ["use", "part", "subject", "serial"],
    read: ({ certificates }) =>
      certificates.map(({ use, part, subject, serial, validTo }) => {
        return [Date.parse(validTo) / 1000, use, part, subject, serial];
      }),
  },
  {
    name: "quorate_peer_connected",
    type: "gauge",
    aggregator: "min",
    help: "Whether the node has a connection to the peer.",
    labels: ["peer"],
    read: ({ links, connected }) =>
      links.map(({ id }) => [Number(connected.includes(id)), String(id)]),
  },
  gauge(
    "quorate_peer_queue_bytes",
    "Bytes queued for the connection to the peer.",
    ["peer"],
    ({ links }) => links.map(({ id, queuedBytes }) => [queuedBytes, String(id)]),
  ),
  gauge(
    "quorate_peer_match_index",
    "Index of the last entry that this leader knows the peer to have.",
    ["peer"],
    ({ progress }) => progress.map(({ id, matchIndex }) => [matchIndex, String(id)]),
  ),
  gauge(
    "quorate_peer_lag_bytes",
    "Bytes of applied entries that the peer is not known to have, rounded up.",
    ["peer"],
    ({ role, links }) =>
      role === "leader" ? links.map(({ id, lagBytes }) => [lagBytes, String(id)]) : [],
  ),
];

/** A counter without labels. */
function count(
  name: string,
  help: string,
  read: (status: ReplicaStatus) => number,
): FigureMetric<ReplicaStatus> {
  return { name, type: "counter", help, labels: [], read: (status) => [[read(status)]] };
}
