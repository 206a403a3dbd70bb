// What a handler of typed state loads at its first request.
export { TypedHandler } from "@quorate/server/internal";
