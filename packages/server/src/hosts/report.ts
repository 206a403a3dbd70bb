import type { CopyReport, HostReport } from "@quorate/host";
import { findingShape, valueIn } from "../overview/report.ts";
import { figure, listOf, objectOf, oneOf, optional, text, whole } from "@quorate/wire";

const reportBytesMax = 16 * 1024 * 1024;

const copyShape = objectOf<CopyReport>({
  name: text,
  term: whole,
  leader: whole,
  appliedIndex: whole,
  severity: optional(oneOf("error", "warning", "info")),
});

const reportShape = objectOf<HostReport>({
  atMs: figure,
  findings: listOf(findingShape),
  memoryBytes: figure,
  logBytes: figure,
  copies: listOf(copyShape, Infinity),
});

/** Decodes what a host tells of all its copies. Throws `malformed`. */
export function decodeHostReport(bytes: Uint8Array): HostReport {
  return valueIn(bytes, "the report", reportBytesMax, reportShape);
}
