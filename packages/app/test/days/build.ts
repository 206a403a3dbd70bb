// What a day needs of a version of Quorate. This module is that of the present source.
export { runMember, storeOverMember } from "@quorate/coordinate";
export { openHost } from "@quorate/host";
export { storePlatform } from "@quorate/node";
export { exactlyOnce, explain, openReplica, openSession } from "@quorate/runtime";
export { decodeData, encodeData } from "@quorate/typed";
