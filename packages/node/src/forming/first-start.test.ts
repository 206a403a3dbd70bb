import { presented, RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { withWhereabouts } from "./first-start.ts";

test("only the news of a first start says where the data is", () => {
  const told = (["log_lost", "unsupported_version"] as const).map((code) => {
    const news = presented(new RaftError(code, "news"), { isNews: true });
    return withWhereabouts(news, { dataDir: "data", backup: "s3://a/b" }).reason;
  });
  expect(told).toEqual([
    expect.stringMatching(/^news\. Its data is in .*data, and its backups go to s3:\/\/a\/b\.$/),
    "news",
  ]);
});
