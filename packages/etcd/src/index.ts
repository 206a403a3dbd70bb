export { type Imported, importEtcd, type ImportOptions } from "./backup/import.ts";
export type { EtcdLimits } from "./api/limits.ts";
export type {
  EtcdAuthOptions,
  EtcdDoorLimits,
  EtcdFounder,
  EtcdMemberOptions,
  EtcdRetention,
  EtcdServerOptions,
  EtcdTlsOptions,
} from "./api/options.ts";
export { createEtcdServer, type EtcdServer } from "./server.ts";
