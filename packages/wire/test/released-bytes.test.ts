import { format, testReleasedBytes } from "../../../scripts/suite/released-bytes.ts";
import { decodeGroupLabel, encodeGroupLabel } from "../src/group-label.ts";

testReleasedBytes(import.meta.url, {
  GroupLabel: format({ decode: decodeGroupLabel, encode: encodeGroupLabel }),
});
