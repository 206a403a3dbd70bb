import { generateKeyPairSync } from "node:crypto";
import { encodeRefusal, encodeWelcome } from "@quorate/wire";
import {
  certificatesOf,
  checkWelcome,
  parseAddress,
  parseLineage,
  parseLoginToken,
  parsePeerAddress,
  parseS3Place,
  peerName,
  privateKeyOf,
  readRefusal,
  urisOf,
} from "@quorate/node";
import { join, type Target, target, textTarget } from "./target.ts";

const step = {
  ...{
    fromClusterId: "default",
    fromId: 1,
    fromIncarnation: "00",
    clusterId: "default-r1-00000000",
  },
  ...{
    id: 4,
    term: 2,
    index: 9,
    commitIndex: 8,
    reason: "two of three are lost",
    at: "2026-01-01",
  },
};
const addresses = ["10.0.0.1:7001", "[::1]:7001", "a.example:1"];
const names = `DNS:a.example, URI:${peerName("default", 1)}, IP Address:10.0.0.1, URI:"a,b"`;

const certificate = `-----BEGIN CERTIFICATE-----
MIIBazCCARKgAwIBAgIUTtPyqYqvDN9Ig54glnSkIXSt1howCgYIKoZIzj0EAwIwDDEKMAgGA1UEAwwBYTAgFw0yNjEyMjMwODEx
NTdaGA8yMTI2MTEyOTA4MTE1N1owDDEKMAgGA1UEAwwBYTBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABKVtAXC6abvuH0GoT2bT
2eoWGWg+lQhoyacOjmq/66hdVQk6qVJwkxsrb/a+4ja4HTRa0c2+fN0y8trftYiMTw+jUDBOMB0GA1UdDgQWBBQGF4qBq68E8yIZ
Zqdt+SbLvz2sFDAfBgNVHSMEGDAWgBQGF4qBq68E8yIZZqdt+SbLvz2sFDAMBgNVHRMEBTADAQH/MAoGCCqGSM49BAMCA0cAMEQC
IF1IAssTR7fwlEFsuJvXhfY5RAPuE9lDZiVD2KnNI/IaAiBBar0MFbbb60UU4WNRAezyE4sOBAB+kqLJ2FmFHmE5AA==
-----END CERTIFICATE-----
`;
const key = generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" });

/** All functions that read handshakes, certificates, tokens and lineages. */
export const nodeTargets: readonly Target[] = [
  textTarget(parseAddress, addresses, { codes: ["invalid_options"] }),
  textTarget(parsePeerAddress, addresses, { codes: ["invalid_options"] }),
  textTarget(parseS3Place, ["s3://bucket", "s3://my.bucket/shop/backups/"], {
    codes: ["invalid_options"],
  }),
  textTarget(parseLineage, [`${JSON.stringify(step)}\n${JSON.stringify(step)}\n`], { codes: [] }),
  textTarget((subjectAltName) => urisOf({ subjectAltName }), [names], {
    name: "urisOf",
    codes: [],
  }),
  textTarget((content) => certificatesOf({ name: "ca.pem", content }), [certificate], {
    name: "certificatesOf",
    codes: ["invalid_options"],
    share: 0.2,
  }),
  textTarget((content) => privateKeyOf({ name: "key.pem", content }), [key], {
    name: "privateKeyOf",
    codes: ["invalid_options"],
    share: 0.2,
  }),
  textTarget(parseLoginToken, [`cm9vdA.3.1700000000000.300000.${"A".repeat(43)}`], { codes: [] }),
  target(readRefusal, [join(encodeRefusal({ code: "stranger", message: "who is this" }))]),
  target(checkWelcome, [join(encodeWelcome({ protocolVersion: 1 }))]),
];
