import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { format, testReleasedBytes } from "../../../scripts/suite/released-bytes.ts";
import { FailureList } from "../src/campaigns/failure-list.ts";

function withFile<Result>(use: (path: string) => Result): Result {
  const directory = mkdtempSync(join(tmpdir(), "quorate-failures-"));
  try {
    return use(join(directory, "failures.jsonl"));
  } finally {
    rmSync(directory, { recursive: true });
  }
}

testReleasedBytes(import.meta.url, {
  Failure: format({
    decode: (bytes) =>
      withFile((path) => {
        writeFileSync(path, bytes);
        return new FailureList(path).read()[0];
      }),
    encode: (failure) =>
      withFile((path) => {
        new FailureList(path).add(failure);
        return readFileSync(path);
      }),
  }),
});
