// The code of a host. It has a file of its own so that a program with one group does not load it.
export { startBareHost } from "@quorate/node";
