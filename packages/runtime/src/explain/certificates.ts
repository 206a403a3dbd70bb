import type { UsedCertificate } from "../api/certificate.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { counted, span } from "./words.ts";
import type { Finding } from "../api/finding.ts";

const dayMs = 86_400_000;

/** How long before its end a certificate is reported, and when that becomes an error, in milliseconds. */
const noticeMs = 30 * dayMs;
const urgentMs = 7 * dayMs;

/** A certificate that is replaced often is in no danger while more than this share of its lifetime is left. */
const urgentShare = 1 / 3;

/** Which certificates expire soon or have expired, the most urgent first. */
export function explainCertificates({
  id,
  certificates,
}: Pick<ReplicaStatus, "id" | "certificates">): readonly Finding[] {
  return certificates
    .filter(({ leftMs }) => leftMs <= noticeMs)
    .toSorted((a, b) => a.leftMs - b.leftMs)
    .map(({ use, part, subject, serial, validTo, leftMs, lifeMs }) => ({
      code: "certificate_expires",
      severity: leftMs <= Math.min(urgentMs, lifeMs * urgentShare) ? "error" : "warning",
      message:
        `${names[part]} of node ${id} for its ${use} (${subject}) ` +
        `${leftMs > 0 ? `expires in ${days(leftMs)}` : `expired ${days(-leftMs)} ago`}: ${validTo}.`,
      remedy: remedies[part],
      subject: `${use} ${part} ${serial}`,
    }));
}

function days(ms: number): string {
  return ms < 2 * dayMs ? span(ms) : counted(Math.floor(ms / dayMs), "day");
}

const names: Record<UsedCertificate["part"], string> = {
  own: "The certificate",
  intermediate: "An intermediate certificate",
  authority: "An authority",
};

const remedies: Record<UsedCertificate["part"], string> = {
  own: "Replace the certificate in its file: new connections use it, without a restart.",
  intermediate:
    "Replace it in the file of the node's certificate: new connections use it, without a restart.",
  authority:
    "Add a new authority to the file on every node, replace the certificates that the old one signed, and " +
    "then remove the old one. If it signed none that are in use, just remove it.",
};
