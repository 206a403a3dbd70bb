// What the command and the tools of this repository need besides index.ts. It is no part of `quorate/etcd`.
export { EtcdError } from "./api/errors.ts";
export { readDatabase, snapshotOfDatabase } from "./backup/database.ts";
export { readMissedIndex } from "./backup/etcd-log.ts";
export { planBackup } from "./backup/export.ts";
