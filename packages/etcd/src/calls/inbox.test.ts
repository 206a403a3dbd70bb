import { expect, test } from "vitest";
import { Inbox } from "./inbox.ts";

test("an Inbox keeps the order and the count of requests that come while it is read", async () => {
  const taken: (readonly [bytes: number, count: number])[] = [];
  const inbox: Inbox = new Inbox((bytes) => taken.push([bytes, inbox.count]));
  const add = (bytes: number): void => inbox.add({ $typeName: String(bytes) }, bytes);
  for (const bytes of [1, 2, 3]) add(bytes);
  for await (const { $typeName } of inbox) {
    if ($typeName === "1") for (const bytes of [4, 5]) add(bytes);
    if ($typeName === "4") inbox.complete();
  }
  expect(taken.join(" ")).toBe("1,2 2,3 3,2 4,1 5,0");
});
