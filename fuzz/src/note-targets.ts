import { parseSeat, parseSign } from "@quorate/server/testing";
import { type Target, textTarget } from "./target.ts";

const seat = { id: "8e9e05c52164694d", name: "a", peerUrls: ["http://a:2380"], isVoteDue: true };

/** What members note about one another for etcd's clients. A bad note counts as none. */
export const noteTargets: readonly Target[] = [
  textTarget(parseSeat, [JSON.stringify(seat), "null"], { codes: [] }),
  textTarget(parseSign, ['{"name":"a","clientUrls":["http://a:2379"]}'], { codes: [] }),
];
