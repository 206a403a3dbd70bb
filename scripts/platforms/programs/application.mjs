// The smallest application for witness.mjs.
import { defaultStore } from "quorate";
import witnessed from "./witnessed.cjs";

void witnessed(defaultStore);
