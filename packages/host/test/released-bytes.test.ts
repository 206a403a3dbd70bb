import { format, testReleasedBytes } from "../../../scripts/suite/released-bytes.ts";
import { decodeCopyQuestion, jsonOf } from "../src/observe/question.ts";

// The answers are among the server's samples, since the server decodes them.
testReleasedBytes(import.meta.url, {
  CopyQuestion: format({ decode: decodeCopyQuestion, encode: jsonOf }),
});
