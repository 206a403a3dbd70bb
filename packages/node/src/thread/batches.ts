import type { MessagePort } from "node:worker_threads";
import type { Batch } from "@quorate/coordinate";
import { isDeno } from "../system/host.ts";

/** Passes each batch that arrives at `port` to `receive`. */
export function onBatches(port: MessagePort, receive: (batch: Batch) => void): void {
  if (!isDeno()) return void port.on("message", receive);
  // In Deno, byte arrays take about a hundred times as long to reach a listener that `on` has added.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only a link sends on this port
  port.addEventListener("message", (event) => receive(Reflect.get(event, "data") as Batch));
  port.start();
}
