// `quorate/connect`: the client of typed state. It needs only `fetch`, so it also runs in a browser.
export { RaftError } from "@quorate/core";
export {
  connect,
  type Connected,
  type ConnectOptions,
  type RemoteCallOptions,
} from "./typed/connect.ts";
