// What the command and the tools of this repository need besides index.ts. It is no part of `quorate/etcd`.
export { EtcdError } from "./api/errors.ts";
