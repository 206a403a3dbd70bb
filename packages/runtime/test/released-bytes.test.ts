import { format, testReleasedBytes } from "../../../scripts/suite/released-bytes.ts";
import { decodeHealthQuestion, decodeHealthReport, encodeHealth } from "../src/health/messages.ts";
import { decodeAbilities, encodeAbilities } from "../src/versions/codec.ts";

// The server's samples of `MemberReport` have the status of a replica.
testReleasedBytes(import.meta.url, {
  HealthQuestion: format({ decode: decodeHealthQuestion, encode: encodeHealth }),
  HealthReport: format({ decode: decodeHealthReport, encode: encodeHealth }),
  Abilities: format({
    decode: decodeAbilities,
    encode: encodeAbilities,
    values: [{ names: new Set(["add", "take"]), formatMax: 2, formatNewest: 3 }],
  }),
});
