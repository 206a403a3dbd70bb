import type { IncomingMessage, ServerResponse } from "node:http";
import { ApiError } from "@quorate/client";
import { expect, onTestFinished, test, vi } from "vitest";
import type { HttpAccess } from "./access.ts";
import { AdmissionControl, type DoorLimits } from "./control.ts";
import { exchangeOf } from "./exchange.ts";

/** How many writes, then reads, and then renewals are let in while none of them ends. */
function admitted(limits: DoorLimits): number[] {
  const clock = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  const control = new AdmissionControl({ check() {} } as unknown as HttpAccess, limits);
  return ["POST /v1/transaction", "GET /v1/kv", "PUT /v1/leases/0000000000000001/renewal"].map(
    (line) => {
      const [method, url] = line.split(" ");
      const request = { method, url, socket: { remoteAddress: "127.0.0.1" } } as IncomingMessage;
      let count = 0;
      expect(() => {
        for (; count < 1000; count++) control.enter(exchangeOf(request, {} as ServerResponse), 0);
      }).toThrow(ApiError);
      return count;
    },
  );
}

test("writes in progress leave room for reads, and both for renewals", () => {
  expect(admitted({ requestCountMax: 80 })).toEqual([80, 10, 10]);
});

test("an address that has used up its rate can still renew leases", () => {
  expect(admitted({ requestsPerSecondMax: 40 })).toEqual([80, 0, 10]);
});
