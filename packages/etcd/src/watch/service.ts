import type { Handlers } from "../api/call.ts";
import type { EtcdNode } from "../api/node.ts";
import type { Watch } from "../proto/rpc_pb.ts";
import { WatchStream } from "./stream.ts";

/** The service Watch. */
export function watchService(node: EtcdNode): Handlers<typeof Watch> {
  return { watch: (requests, call, sink) => new WatchStream(node, call, sink).serve(requests) };
}
