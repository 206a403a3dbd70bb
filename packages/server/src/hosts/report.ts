import type { CopyReport, HostReport } from "@quorate/host";
import { shortListOf } from "@quorate/runtime";
import { figure, listOf, objectOf, oneOf, optional, whole } from "@quorate/wire";
import { findingShape, reportText, valueIn } from "../overview/report.ts";

const reportBytesMax = 16 * 1024 * 1024;

const copyShape = objectOf<CopyReport>({
  name: reportText,
  term: whole,
  leader: whole,
  appliedIndex: whole,
  severity: optional(oneOf("error", "warning", "info")),
});

const reportShape = objectOf<HostReport>({
  atMs: figure,
  findings: shortListOf(findingShape),
  memoryBytes: figure,
  logBytes: figure,
  copies: listOf(copyShape),
});

/** Decodes what a host tells of all its copies. Throws `malformed`. */
export function decodeHostReport(bytes: Uint8Array): HostReport {
  return valueIn(bytes, "the report", reportBytesMax, reportShape);
}
