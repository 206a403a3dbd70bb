import { Registry } from "prom-client";
import { expect, test } from "vitest";
import { observerOf } from "./observer.ts";

test.for([1, 256, 600])(
  "metrics have all of %i observations as soon as they are read",
  async (count) => {
    const registry = new Registry();
    const observer = observerOf(registry);
    for (let done = 0; done < count; done++) {
      observer.onPersisted?.({ entryCount: 3, bytes: 10, ms: 1 });
    }
    const written = await registry.getSingleMetricAsString("quorate_log_written_bytes_total");
    expect(written.split("\n")).toContain(`quorate_log_written_bytes_total ${10 * count}`);
    const lines = (await registry.metrics()).split("\n");
    expect(lines).toContain(`quorate_disk_batch_entries_sum ${3 * count}`);
    expect(lines).toContain(`quorate_disk_sync_seconds_bucket{le="0.001"} ${count}`);
  },
);
