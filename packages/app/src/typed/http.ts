// What is loaded when a program makes a handler of typed state.
export { TypedHandler } from "@quorate/server/internal";
