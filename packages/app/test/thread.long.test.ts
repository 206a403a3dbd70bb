import { openStore } from "../src/open-store.ts";
import { storeSuite } from "./store-suite/suite.ts";

storeSuite("a member on a thread", () => openStore({ inMemory: true, thread: true }));
