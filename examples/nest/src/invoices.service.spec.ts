import { Test } from "@nestjs/testing";
import { type TestGroup, testGroup } from "quorate/testing";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { InvoicesService } from "./invoices.service.js";
import { Mailer } from "./mailer.js";

let group: TestGroup;

beforeEach(async () => {
  group = await testGroup();
  group.useAsDefault();
});

afterEach(() => group.close());

test("sends the invoices once a day", async () => {
  const send = vi.fn();
  const providers = [InvoicesService, { provide: Mailer, useValue: { send } }];
  const app = await Test.createTestingModule({ providers }).compile();
  await app.init();

  await group.advance("48h");

  expect(send).toHaveBeenCalledTimes(2);
  await app.close();
});
