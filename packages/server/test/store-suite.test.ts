import { storeSuite } from "../../node/test/store-suite.ts";
import { connected, served } from "./served-store.ts";

storeSuite("connectStore", async () => connected([(await served()).url]));
