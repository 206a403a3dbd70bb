import { Test } from "@nestjs/testing";
import { testGroup } from "quorate/testing";
import { InvoicesService } from "./invoices.service";
import { Mailer } from "./mailer";

test("sends the invoices once a day", async () => {
  await using group = await testGroup();
  group.useAsDefault();
  const send = jest.fn();
  const providers = [InvoicesService, { provide: Mailer, useValue: { send } }];
  const app = await Test.createTestingModule({ providers }).compile();
  await app.init();

  await group.advance("48h");

  expect(send).toHaveBeenCalledTimes(2);
  await app.close();
});
