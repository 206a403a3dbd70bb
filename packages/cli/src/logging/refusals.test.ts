import { expect, test } from "vitest";
import { refusalLogger } from "./refusals.ts";

test("refusalLogger logs the first connection, and then once a minute how many there were", () => {
  const lines: object[] = [];
  let now = 0;
  const onRefused = refusalLogger({ warn: (fields: object) => void lines.push(fields) }, () => now);
  const client = "10.0.0.9";
  for (const at of [0, 1, 59_999, 60_000, 60_001]) {
    now = at;
    onRefused({ client, limit: "client" });
  }
  onRefused({ client, limit: "total" });
  const event = "clients-refused";
  expect(lines).toEqual([
    { event, client, option: "--http-connections-per-client", count: 1 },
    { event, client, option: "--http-connections-per-client", count: 3 },
    { event, client, option: "--http-connections", count: 1 },
  ]);
});
