import { format, plainJson, testReleasedBytes } from "../../../scripts/suite/released-bytes.ts";
import { decodeHostReport } from "../src/hosts/report.ts";
import {
  decodeHostChange,
  decodeRestoreHead,
  type HostsAnswer,
} from "../src/operation/host-requests.ts";
import {
  decodeReport,
  decodeReportQuestion,
  encodeReport,
  encodeReportQuestion,
} from "../src/overview/report.ts";

testReleasedBytes(import.meta.url, {
  ReportQuestion: format({ decode: decodeReportQuestion, encode: encodeReportQuestion }),
  MemberReport: format({ decode: decodeReport, encode: encodeReport }),
  HostReport: format({ decode: decodeHostReport, encode: JSON.stringify }),
  HostChange: format({ decode: decodeHostChange, encode: JSON.stringify }),
  RestoreHead: format({
    decode: (bytes) => decodeRestoreHead(bytes.toString()),
    encode: JSON.stringify,
  }),
  HostsAnswer: plainJson<HostsAnswer>({
    id: 1,
    clusterId: "shop",
    version: "0.10.0",
    pid: 7,
    isReady: true,
    hosts: [
      {
        id: 1,
        address: "a:1",
        isAlive: true,
        isDrained: false,
        copies: 2,
        leaders: 3,
        moves: 4,
        hasAnswered: true,
      },
    ],
    groups: (["good", "warning", "error"] as const).map((tone) => ({
      id: 5,
      name: "cart",
      hosts: [1],
      leader: 1,
      isMoving: false,
      state: "running",
      tone,
    })),
    findings: [],
  }),
});
