import { format, testReleasedBytes } from "../../../scripts/suite/released-bytes.ts";
import { decodeClaim, encodeClaim } from "../src/backup/layout.ts";
import {
  decodeConfirmation,
  decodeLeaseRecord,
  encodeLeaseMessage,
} from "../src/lease/messages.ts";
import {
  decodeAnswer,
  decodeFolderState,
  decodeQuestion,
  decodeReceipt,
  decodeRequest,
  encodeMessage,
} from "../src/messages.ts";

testReleasedBytes(import.meta.url, {
  Question: format({ decode: decodeQuestion, encode: encodeMessage }),
  Answer: format({ decode: decodeAnswer, encode: encodeMessage }),
  Report: format({ decode: decodeRequest, encode: encodeMessage }),
  ConfirmRequest: format({ decode: decodeRequest, encode: encodeMessage }),
  Receipt: format({ decode: decodeReceipt, encode: encodeMessage }),
  FolderState: format({ decode: decodeFolderState, encode: encodeMessage }),
  Confirmation: format({ decode: decodeConfirmation, encode: encodeLeaseMessage }),
  LeaseRecord: format({ decode: decodeLeaseRecord, encode: encodeLeaseMessage }),
  // The decoder checks the version and drops it, and the encoder adds it.
  Claim: format({
    decode: (bytes) => ({ version: 1, ...decodeClaim(bytes) }),
    encode: ({ version: _version, ...claim }) => encodeClaim(claim),
  }),
});
