// What the command and the tools of this repository need besides index.ts. It is no part of `quorate/etcd`.
export { durationMsOf } from "./api/duration.ts";
export { parseTokenKind } from "./auth/options.ts";
export { readDatabase, snapshotOfDatabase } from "./backup/database.ts";
export { readMissedIndex } from "./backup/etcd-log.ts";
export { planBackup } from "./backup/export.ts";
export { etcdVersion } from "./api/version.ts";
export { groupNameOf, hexOf, memberIdOf, nodeIdOf } from "./cluster/ids.ts";
export { parseRaftAttributes, parseAttributes } from "./cluster/attributes.ts";
export { Cluster, KV, Maintenance } from "./proto/rpc_pb.ts";
export { addressOfPeerUrl } from "./cluster/peer-url.ts";
export { tryGrpcBody, tryHttp2, tryJsonBody, tryListenUrl } from "./testing/inputs.ts";
