import { format, testReleasedBytes } from "../../../scripts/suite/released-bytes.ts";
import {
  parseAttributes,
  parseRaftAttributes,
  setAttributes,
  setRaftAttributes,
} from "../src/cluster/attributes.ts";

testReleasedBytes(import.meta.url, {
  Attributes: format({
    decode: (bytes) => parseAttributes(bytes.toString()),
    encode: (value) => setAttributes(1, value).text,
  }),
  RaftAttributes: format({
    decode: (bytes) => parseRaftAttributes(bytes.toString()),
    encode: (value) => setRaftAttributes(1, value).text,
    values: [
      { id: 0x8e9e05c52164694dn, name: "one", peerUrls: ["http://a:2380"], isVoteDue: true },
    ],
  }),
});
